import { expect, it } from 'vitest'
import { listFindings } from '../../../support/query/check-findings.ts'
import type { FakeNetwork } from '../../../support/query/fake-network.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { leafSpine, overlay, trace } from '../../query/trace/helpers.ts'

const SOURCE = '10.1.1.101'
const TARGET = '10.1.2.101'
const UNDECIDED_MASQUERADE = '-m owner --uid-owner 0 -j MASQUERADE'

it("sends a tunnel's packets to the port that its VTEPs use", async () => {
  const network = overlay()
  for (const leaf of ['leaf01', 'leaf02']) {
    network.settings(leaf, 'vni10', { udpPort: 8472 })
    putChain(network, leaf, 'input', ['udp dport 8472 accept', 'ip protocol icmp accept', 'drop'])
  }
  expect(await listFindings(network, 'reachability')).toEqual([])
})

it("keeps a node's own source address through an undecided masquerade", async () => {
  const create = () => putChain(leafSpine(), 'server01', 'postrouting', [UNDECIDED_MASQUERADE], 'nat')
  const healthy = create().rules('leaf01', ['from 192.168.9.0/24', 'prohibit'])
  const filtered = putChain(create(), 'leaf02', 'forward', [`ip saddr ${SOURCE} drop`])
  expect([(await trace(healthy, TARGET, SOURCE)).exit, (await trace(filtered, TARGET, SOURCE)).exit]).toEqual(
    [0, 1],
  )
})

it('fails a lost NAT rule, but not one that is unreadable or follows an undecided rule', async () => {
  const snat = 'ip saddr 10.1.1.0/24 oifname "swp5*" snat ip to 10.0.0.11'
  const create = (...rules: string[]) =>
    putChain(
      putChain(leafSpine(), 'leaf01', 'postrouting', rules, 'nat'),
      'server02',
      'postrouting',
      ['ip saddr 172.17.0.0/16 masquerade'],
      'nat',
    ).drop(
      'route',
      ({ hostname, row }) => row.prefix === '10.1.1.0/24' && hostname !== 'leaf01' && hostname !== 'server01',
    )
  const { baseline } = await create(snat).learn()
  const listFailures = async (network: FakeNetwork) =>
    (await listFindings(Object.assign(network, { baseline }), 'reachability')).filter((text) =>
      text.includes('no route'),
    )
  expect(await listFailures(create(UNDECIDED_MASQUERADE, snat))).toEqual([])
  expect(
    await listFailures(create(snat).silent('leaf01', { ruleset: { since: 1, why: 'timeout' } })),
  ).toEqual([])
  expect(await listFailures(create())).toHaveLength(1)
  // Neither can be what translates the requests that cross spine01.
  for (const other of ['spine02', 'server02'])
    expect(
      await listFailures(create().silent(other, { ruleset: { since: 1, why: 'timeout' } })),
    ).toHaveLength(1)
})

it('does not suspect a rule set without marks of setting one', async () => {
  const network = leafSpine()
    .settings('leaf01', 'swp1', { ipv4Forwarding: true })
    .rules('leaf01', ['from all fwmark 0x1', 'prohibit'])
  putChain(network, 'leaf01', 'postrouting', ['ip saddr 192.168.9.0/24 masquerade'], 'nat')
  expect((await trace(network, TARGET, SOURCE)).exit).toBe(0)
})
