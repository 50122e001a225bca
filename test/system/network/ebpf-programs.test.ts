import { release } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { skip } from '../../setup/skip.ts'
import { PacketLab } from '../../support/packet-lab.ts'
import { ADDRESSES } from '../../support/random-rulesets.ts'
import { traceJson } from '../../unit/query/trace/helpers.ts'

const { client, server } = ADDRESSES[4]
const ATTACH = join(import.meta.dirname, '../../support/attach-ebpf.py')
const FIREWALL = `table inet fw { chain forward { type filter hook forward priority 0; ip daddr ${server} drop; }; }`

/** The router resolves its neighbors first, because a redirecting program also takes ARP. */
function buildLab(): PacketLab {
  const lab = new PacketLab().addNode('server').connect('router', 'right', 'server', 'eth1')
  lab.configure('router', 'right', 'right').configure('server', 'eth1', 'server', 'right')
  lab.run('client', `ping -c1 -W5 ${server}`)
  return lab
}

const send = async (lab: PacketLab, id: number) =>
  (await lab.send([{ node: 'client', from: client, to: server, id, protocol: 'icmp', port: 0, size: 84 }]))[0]
const tracePath = async (lab: PacketLab) => (await traceJson(lab.collect(), server, client)).paths[0]

it.each(['tc', 'tcx'])('a %s program takes real packets past a rule that drops them', async (kind) => {
  if (release().localeCompare('6.6', 'en', { numeric: true }) < 0) skip('needs Linux 6.6')
  const lab = buildLab()
  lab.run('router', 'nft -f -', FIREWALL)
  expect([await send(lab, 10_001), (await tracePath(lab)).verdict]).toEqual(['dropped', 'dropped'])
  lab.run('router', `python3 ${ATTACH} ${kind} left right`)
  expect(await send(lab, 10_002)).toBe('answered')
  expect(await tracePath(lab)).toMatchObject({
    verdict: 'delivered',
    unverified: expect.stringMatching(/drop.*an eBPF program on left/),
  })
})

it('an XDP program on the way leaves a path unverified', async () => {
  const lab = buildLab()
  lab.run('router', `python3 ${ATTACH} xdp left`)
  expect(await tracePath(lab)).toMatchObject({
    verdict: 'delivered',
    unverified: expect.stringMatching(/xdp/),
  })
})
