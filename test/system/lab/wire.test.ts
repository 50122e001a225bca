import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { type FaultKind, Wire } from '../../../lab/fabric/gray/wire.ts'
import { LabNode } from '../../../lab/fabric/node.ts'
import { removeFolder, runCleanups } from '../../../lab/util/cleanup.ts'
import { skip } from '../../setup/skip.ts'
import { until } from '../../support/until.ts'

/** Sends datagrams of a count and size to the other node, which ignores them. */
const SEND_SCRIPT = `
import socket, sys
sender = socket.socket(type=socket.SOCK_DGRAM)
for _ in range(int(sys.argv[2])): sender.sendto(bytes(int(sys.argv[3])), (sys.argv[1], 9))`

const blocker = findNetworkBlocker()
if (blocker !== undefined) it('wire', () => skip(blocker))
else describe('a cable through the wire', defineTests)

function defineTests() {
  const folder = mkdtempSync(join(tmpdir(), 'wire-'))
  const nodes = [new LabNode('a', join(folder, 'a')), new LabNode('b', join(folder, 'b'))] as const
  const wire = new Wire(join(folder, 'wire'), false)
  const inject = (kind: FaultKind) => wire.inject({ cable: 0, from: 0, kind, lossPercent: 5 })
  const read = async (end: number, file: string) =>
    Number(await nodes[end].script(`cat /sys/class/net/swp1/${file}`))

  /** Returns the number of packets that the other end has received. */
  async function send(from: number, count: number, bytes: number): Promise<number> {
    const before = await read(1 - from, 'statistics/rx_packets')
    await nodes[from].script(`python3 -c '${SEND_SCRIPT}' 192.0.2.${2 - from} ${count} ${bytes}`)
    return (await read(1 - from, 'statistics/rx_packets')) - before
  }

  beforeAll(async () => {
    await Promise.all(nodes.map((node) => node.create()))
    const [a, b] = nodes.map(({ namespace }) => ({ port: 'swp1', namespace }))
    await wire.connect([{ ends: [a, b], mtu: 1500 }])
    // Without IPv6 and ARP, and with a MAC address that nobody has, the test's packets are the only ones.
    for (const [i, node] of nodes.entries())
      await node.script(`echo 1 >/proc/sys/net/ipv6/conf/swp1/disable_ipv6
        ip address add 192.0.2.${i + 1}/24 dev swp1 && ip link set swp1 up
        ip neigh add 192.0.2.${2 - i} dev swp1 lladdr 02:00:00:00:00:01`)
    for (const end of [0, 1]) await until('a packet passes', async () => (await send(end, 1, 100)) === 1)
  })
  afterAll(() =>
    runCleanups(
      ...nodes.map((node) => () => node.remove()),
      () => wire.remove(),
      () => removeFolder(folder),
    ),
  )

  it('loses its share, counts it exactly, and shows no error at either end', async () => {
    const repair = await inject('loss')
    const received = await send(0, 10_000, 100)
    const effect = await repair()
    expect(effect).toEqual({ packets: 10_000, dropped: 10_000 - received, flaps: 0 })
    // The bounds are nine standard deviations from 500.
    expect(effect.dropped).toBeGreaterThan(300)
    expect(effect.dropped).toBeLessThan(700)
    expect([await read(0, 'statistics/tx_dropped'), await read(1, 'statistics/rx_dropped')]).toEqual([0, 0])
    expect(await send(0, 500, 100)).toBe(500)
  })

  it('loses only large frames', async () => {
    const repair = await inject('large')
    expect([await send(0, 20, 1472), await send(0, 30, 1000)]).toEqual([0, 30])
    expect(await repair()).toMatchObject({ packets: 50, dropped: 20 })
  })

  it('loses one direction, and keeps the carrier', async () => {
    const repair = await inject('one-way')
    expect([await send(0, 20, 100), await send(1, 20, 100), await read(1, 'carrier')]).toEqual([0, 20, 1])
    expect(await repair()).toMatchObject({ packets: 20, dropped: 20 })
  })

  it('flaps at both ends, and has its carrier after the repair', async () => {
    const countLosses = () => Promise.all([0, 1].map((end) => read(end, 'carrier_down_count')))
    const before = await countLosses()
    const repair = await inject('flap')
    const { flaps } = await repair()
    expect(flaps).toBeGreaterThan(0)
    expect(await countLosses()).toEqual(before.map((count) => count + flaps))
    await until('a packet passes', async () => (await send(0, 1, 100)) === 1)
  })
}
