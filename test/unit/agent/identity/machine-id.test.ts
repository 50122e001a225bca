import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { HostnameWatcher } from '../../../../src/agent/hostname-watcher.ts'
import { deriveAgentId, readMachineId } from '../../../../src/agent/identity/machine-id.ts'
import { createTempDir, recordingLog } from '../../../support/agent/helpers.ts'

const image = { 'etc/machine-id': '0123456789abcdef0123456789abcdef' }

function createMachine(files: Record<string, string>): string {
  const root = createTempDir()
  for (const [name, text] of Object.entries({ ...image, ...files })) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), `${text}\n`)
  }
  return root
}

function nic(name: string, ifindex: number, address: string, kind = 0) {
  const toPath = (file: string) => `sys/class/net/${name}/${file}`
  return {
    [toPath('ifindex')]: `${ifindex}`,
    [toPath('addr_assign_type')]: `${kind}`,
    [toPath('address')]: address,
  }
}

const uuid = (text: string) => ({ 'sys/class/dmi/id/product_uuid': text })
const deriveId = (root: string, netqRoot = '/') => deriveAgentId(netqRoot, readMachineId(root), root)

it.each([
  ['the serial number', uuid('a'), uuid('b')],
  [
    'the first NIC, if they share a serial number',
    { ...uuid('03000200-0400-0500-0006-000700080009'), ...nic('eth0', 2, '02:00:00:00:00:01') },
    { ...uuid('03000200-0400-0500-0006-000700080009'), ...nic('eth0', 2, '02:00:00:00:00:02') },
  ],
])('machines cloned from one image get different IDs from %s', (_, firstFiles, secondFiles) => {
  const first = createMachine(firstFiles)
  const second = createMachine(secondFiles)
  expect(deriveId(first)).not.toBe(deriveId(second))
  expect(deriveId(first)).toBe(deriveId(first))
  // Agents on the same machine get different IDs.
  expect(deriveId(first, '/srv/a')).not.toBe(deriveId(first, '/srv/b'))
})

it('the machine ID ignores additional NICs, bridges and the loopback interface', () => {
  const base = { ...uuid('a'), ...nic('eth0', 2, '02:00:00:00:00:09') }
  const extra = { ...nic('swp1', 7, '02:00:00:00:00:01'), ...nic('br0', 1, '02:00:00:00:00:00', 3) }
  expect(readMachineId(createMachine({ ...base, ...extra }))).toBe(readMachineId(createMachine(base)))
  expect(readMachineId(createMachine(nic('lo', 1, '00:00:00:00:00:00')))).toBe('')
})

it('the machine ID ignores the bonding_masters file among the interfaces', () => {
  const base = { ...uuid('a'), ...nic('eth0', 2, '02:00:00:00:00:09') }
  const bond = { 'sys/class/net/bonding_masters': 'bond0' }
  expect(readMachineId(createMachine({ ...base, ...bond }))).toBe(readMachineId(createMachine(base)))
})

function startWatcher(names: string[]) {
  const calls: string[] = []
  const log = recordingLog()
  const agent = new HostnameWatcher({
    readHostname: () => (names.length > 1 ? names.shift()! : names[0]!),
    createAgent: (name) => ({
      start: () => void calls.push(`start ${name}`),
      stop: async () => void calls.push(`stop ${name}`),
    }),
    log,
    intervalMs: 5,
  })
  onTestFinished(() => agent.stop())
  agent.start()
  return { agent, calls, log }
}

it('restarts the agent when the hostname changes', async () => {
  const { agent, calls, log } = startWatcher(['localhost', 'localhost', 'leaf07'])
  await expect.poll(() => calls).toEqual(['start localhost', 'stop localhost', 'start leaf07'])
  expect(log.lines).toEqual([
    'WARNING: this node has the default hostname localhost, and the servers accept only one agent per hostname; rename the node, or set `hostname` in netq.yml',
    'WARNING: the hostname changed from localhost to leaf07; reporting under the new name',
  ])
  await agent.stop()
  expect(calls.at(-1)).toBe('stop leaf07')
})

it.each(['', '(none)'])(
  'waits for a hostname and logs a warning while the hostname is "%s"',
  async (unsetName) => {
    const { calls, log } = startWatcher([unsetName, unsetName, 'leaf07'])
    await expect.poll(() => calls).toEqual(['start leaf07'])
    expect(log.lines).toEqual([
      'WARNING: this node has no hostname yet; reporting is paused until one is assigned or `hostname` is set in netq.yml',
    ])
  },
)
