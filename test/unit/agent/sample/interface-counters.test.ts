import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, test } from 'vitest'
import { Agent } from '../../../../src/agent/agent.ts'
import { isPhysicalInterface, toCounterSampleLines } from '../../../../src/agent/sample/interface-counters.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { until } from '../../../support/until.ts'

const procNetDev = `Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo: 5725899793 9447251    0    0    0     0          0         0 5725899793 9447251    0    0    0     0       0          0
  swp1:18014398509481985 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16
  swp2:       0       0    0    0    0     0          0         0        0       0    0    0    0     0       0          0
`

test('converts /proc/net/dev to batch lines with exact digits and without zero counters', () => {
  expect(toCounterSampleLines(procNetDev, (name) => name !== 'lo')).toEqual([
    'A\tinterface-stats\tswp1\t{"rx_bytes":18014398509481985,"rx_packets":2,"rx_errs":3,"rx_drop":4,"rx_frame":6,' +
      '"rx_multicast":8,"tx_bytes":9,"tx_packets":10,"tx_errs":11,"tx_drop":12,"tx_colls":14,"tx_carrier":15}',
    'A\tinterface-stats\tswp2\t{}',
  ])
})

test('sends a carrier count of 0, which differs from an unknown one', () => {
  const lines = toCounterSampleLines(
    procNetDev,
    (name) => name === 'swp2',
    () => ({ carrier_changes: 0, speed_mbps: 100 }),
  )
  expect(lines).toEqual(['A\tinterface-stats\tswp2\t{"carrier_changes":0,"speed_mbps":100}'])
})

describe('isPhysicalInterface', () => {
  const withDevice = ['enp3s0f0np0', 'ens4', 'wlan0', 'eth1']
  const physical = (name: string) => isPhysicalInterface(name, (entry) => withDevice.includes(entry))

  it.each([...withDevice, 'swp1', 'swp32s3', 'eth0'])('accepts %s', (name) =>
    expect(physical(name)).toBe(true),
  )

  it.each([
    ...['lo', 'bridge', 'bond0', 'peerlink.4094', 'swp1.100', 'vlan10', 'vni100', 'mgmt', 'docker0'],
    ...['veth1a2b3c', 'tun0', 'dummy0', 'br-eth0', 'ethx'],
  ])('rejects %s', (name) => expect(physical(name)).toBe(false))
})

test('skips samples, but not changes, while the spool is half full', async () => {
  const root = mkdtempSync(join(tmpdir(), 'as-'))
  const spooled: string[] = []
  const warnings: string[] = []
  const log = { ...createLog('test', 'error'), warning: (message: string) => void warnings.push(message) }
  let push: (mtu: number) => void = () => {}
  const table = { name: 'link', fields: ['interface', 'mtu'], keys: ['interface'], shows: [] }
  const agent = new Agent({
    paths: resolvePaths(root),
    host: 'leaf01',
    servers: [freshAddresses()[0]],
    port: 1,
    heartbeatMs: 1000,
    spoolCapBytes: 8000,
    log,
    createSource: ({ onRows }) => {
      push = (mtu) => onRows(table, [{ interface: 'swp1', mtu }])
      return { start() {}, readAll() {}, async stop() {} }
    },
    sample: { lines: () => ['A\tinterface-stats\tswp1\t{"rx_bytes":1}'], everyMs: 1 },
    observer: { spooled: ({ payload }) => spooled.push(payload) },
  })
  agent.start()
  try {
    await until('samples are skipped', () =>
      warnings.includes(
        'skipping interface statistics while the spool is low on space, to leave room for state changes',
      ),
    )
    expect(spooled.length).toBeGreaterThan(10)
    expect(spooled.length).toBeLessThan(100)
    push(1)
    push(2)
    expect(spooled.at(-1)).toContain('"mtu":2')
    expect(warnings.join()).not.toContain('lost batches')
  } finally {
    await agent.stop()
    rmSync(root, { recursive: true, force: true })
  }
})
