import { expect, it } from 'vitest'
import { parseBirdRanges, parseBirdSessions } from '../../../../src/collect/linux/routing/bird-bgp.ts'
import { listFindings } from '../../../support/query/check-findings.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'

/** In the format of BIRD 2.0.12, without the channels. */
const formatProtocol = (name: string, state: string, neighbor: string, asn: number, error?: string) =>
  `${name}    BGP        ---        ${{ Established: 'up', Down: 'down' }[state] ?? 'start'}  04:31:36.410  ${state}
  BGP state:          ${state}
    Neighbor ${neighbor.includes('/') ? 'range' : 'address'}: ${neighbor}
    Neighbor AS:      ${asn}
    Local AS:         65001
${error ? `    Last error:       ${error}\n` : ''}`
const formatOutput = (...protocols: string[]) =>
  ['! bird bird\nName       Proto      Table      State  Since         Info', ...protocols].join('\n')

const RANGE = formatProtocol('hosts', 'Passive', '192.0.2.0/24', 0)
const ERROR = 'Socket: Connection closed'

it('takes the address of a neighbor without its options', () => {
  const output = formatOutput(formatProtocol('up', 'Established', '192.0.2.2 onlink', 65002))
  expect(parseBirdSessions(output)).toMatchObject([{ peerName: '192.0.2.2' }])
})

it.each([
  ['before the range', [formatProtocol('h1', 'Active', '192.0.2.2', 0, ERROR), RANGE]],
  ['outside the range', [RANGE, formatProtocol('h1', 'Active', '192.0.3.2', 0, ERROR)]],
  ['with its own AS', [RANGE, formatProtocol('h1', 'Active', '192.0.2.2', 65002, ERROR)]],
  ['without a number', [RANGE, formatProtocol('uplink', 'Active', '192.0.2.2', 0, ERROR)]],
  ['that never connected', [RANGE, formatProtocol('h1', 'Passive', '192.0.2.2', 0)]],
])('keeps a failed session that is configured: %s', (_, protocols) => {
  expect(parseBirdSessions(formatOutput(...protocols))).toMatchObject([{ state: 'failed' }])
})

it.each([
  ['192.0.2.0/24', '192.0.2.1/24', '192.0.2.2'],
  ['fe80::/64', 'fe80::1/64', 'fe80::2%eth1'],
])('the loss of a session from the range %s can be accepted', async (range, address, peer) => {
  const network = new FakeNetwork().node('r1').address('r1', 'eth1', address)
  network.link('r1', 'eth1')
  const report = (session: string) => {
    const output = formatOutput(formatProtocol('hosts', 'Passive', range, 0), session)
    for (const table of ['bgp', 'bgp-ranges']) network.drop(table, () => true)
    for (const row of parseBirdSessions(output)) network.put('bgp', 'r1', row)
    for (const row of parseBirdRanges(output)) network.put('bgp-ranges', 'r1', row)
  }
  report(formatProtocol('dynbgp1', 'Established', peer, 65002))
  await network.learn()
  report(formatProtocol('dynbgp1', 'Active', peer, 0, ERROR))
  expect(await listFindings(network, 'bgp')).toEqual([
    `r1: lost the BGP neighbor ${peer} while the link is up`,
  ])
  await network.editBaseline({ accept: 'all' })
  expect(await listFindings(network, 'bgp')).toEqual([])
})
