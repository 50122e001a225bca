import { expect, it } from 'vitest'
import { linuxRulesetTable } from '../../../../src/collect/linux/filter/ruleset.ts'
import { runCheck } from '../../../support/limits.ts'
import { createEdgeNetwork } from '../../../support/query/edge-network.ts'
import { leafSpine, overlay, traceJson } from '../../query/trace/helpers.ts'

const listReasons = async (network) => (await runCheck(network, 'reachability')).reasons
const getVerdict = async (network) => (await traceJson(network, '10.1.2.101', 'server01')).verdict

it('a TTL must outlast the routers of a path', async () => {
  const traceWith = (ipv4Ttl: number) => getVerdict(leafSpine().settings('server01', 'eth1', { ipv4Ttl }))
  expect([await traceWith(3), await traceWith(4)]).toEqual(['dropped', 'delivered'])
})

it('a TTL of 1 fails only on an interface with a gateway of that IP version', async () => {
  expect(await listReasons(leafSpine().settings('server01', 'eth1', { ipv4Ttl: 1 }))).toEqual([
    expect.stringContaining('the TTL of 1 that server01 eth1 gives it expires'),
  ])
  expect(await listReasons(leafSpine().settings('server01', 'eth1', { ipv6HopLimit: 1 }))).toEqual([])
})

it('hairpin mode fails on the port that leads to a gateway, and not on that of a host', async () => {
  const withHairpin = (port: string) =>
    createEdgeNetwork()
      .route('leaf02', '198.51.100.0/24', ['172.16.10.50: br10'], { protocol: 'static' })
      .settings('leaf02', port, { hairpin: true })
  expect(await listReasons(withHairpin('swp7'))).toEqual([
    expect.stringContaining('leaf02 swp7 is in hairpin'),
  ])
  expect(await listReasons(withHairpin('swp8'))).toEqual([])
  expect(await listReasons(withHairpin('swp1'))).toEqual([])
})

it('hairpin mode on a tunnel fails, and leaves its traces unverified', async () => {
  const network = overlay().settings('leaf02', 'vni10', { hairpin: true })
  expect(await listReasons(network)).toEqual([expect.stringContaining('leaf02 vni10 is in hairpin')])
  const { paths } = await traceJson(network, '172.16.10.102', 'server01')
  expect(paths[0].unverified).toContain('leaf02 vni10 is in hairpin')
})

it.for([
  ['net/ipv4/icmp_echo_ignore_all = 1', 'dropped'],
  ['net/ipv4/icmp_echo_ignore_all = 0', 'delivered'],
  ['net/ipv6/icmp/echo_ignore_all = 1', 'delivered'],
])('with %s, an IPv4 ping is %s', async ([sysctl, verdict]) => {
  const network = await leafSpine().learn()
  for (const row of linuxRulesetTable.parse(['', '', '', `${sysctl}\n`]))
    network.put('ruleset', 'server02', row)
  expect(await getVerdict(network)).toBe(verdict)
  expect((await runCheck(network, 'reachability')).outcome).toBe(verdict === 'dropped' ? 'failed' : 'passed')
})
