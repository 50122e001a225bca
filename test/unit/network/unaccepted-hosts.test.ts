import { expect, it } from 'vitest'
import { findEndpoints } from '../../../src/network/graph/endpoints.ts'
import { NetworkState } from '../../../src/network/state/network-state.ts'
import { tables } from '../../../src/tables/index.ts'
import { agent, FakeReader, healthy, NOW, show, stored } from '../../support/query/fake-reader.ts'

const FINGERPRINT = '3F0A-915C-D277-08EE'
const agents = [agent('server01'), agent('switch', { unaccepted: { fingerprint: FINGERPRINT } })]
const reader = new FakeReader(agents, {
  address: agents.map(({ hostname }) =>
    stored(hostname, { address: '10.1.1.7/24', interface: 'eth1', vrf: 'default' }),
  ),
  link: agents.map(({ hostname }, i) =>
    stored(hostname, {
      interface: 'eth1',
      type: 'eth',
      state: 'up',
      adminState: 'up',
      vrf: 'default',
      master: null,
      macAddress: `02:00:00:00:00:0${i}`,
    }),
  ),
})
const showJson = async (question: string, args = {}) =>
  JSON.parse((await show({ question, args: { ...args, json: true } }, reader, NOW)).body)

it('are marked in the lists of agents and nodes, without a warning', async () => {
  const { body, warnings } = await show({ question: 'agents', args: {} }, reader, NOW)
  expect(body).toMatch(/ Enrollment\n.*\nserver01 +Fresh .* accepted\nswitch +Fresh .* unaccepted\n/)
  expect(warnings).toHaveLength(0)
  const marked = { hostname: 'switch', unaccepted: { fingerprint: FINGERPRINT } }
  expect((await showJson('agents')).agents[1]).toMatchObject(marked)
  expect((await showJson('node-summary'))['node-summary'].at(-1)).toMatchObject({
    ...marked,
    problems: [{ code: 'unaccepted', level: 'hint' }],
  })
})

it("alone fail the check for an accepted host's address", async () => {
  expect((await showJson('check-addresses')).failedNodes).toMatchObject([
    { hostname: 'switch', reason: 'duplicate address: also on server01 eth1' },
  ])
})

it('do not own such an address', async () => {
  expect((await showJson('resolve', { addresses: '10.1.1.7' })).owners).toMatchObject([
    { hostname: 'server01' },
  ])
})

it('cannot end the monitoring of that address', async () => {
  const snapshot = await NetworkState.load(tables, reader, agents, healthy, NOW)
  expect(findEndpoints(snapshot).hosts).toMatchObject([{ hostname: 'server01', ip: '10.1.1.7' }])
  const accepted = snapshot.withAgents([agent('server01'), agent('switch')])
  expect(findEndpoints(accepted).hosts).toEqual([])
})

it.each([
  ['leaf01', 'leaf01.example.com', 'leaf01'],
  ['leaf01.example.com', 'leaf01', 'leaf01.example.com'],
  ['leaf01', 'leaf01.example.com', 'leaf01.example.org'],
])('do not take the cable to %s from the accepted %s, as %s', async (advertised, accepted, unaccepted) => {
  const hosts = [agent(accepted), agent(unaccepted, { unaccepted: { fingerprint: FINGERPRINT } })]
  const toPort = (hostname, macAddress) =>
    stored(hostname, { interface: macAddress, type: 'eth', macAddress })
  const original = '02:00:00:00:00:01'
  const own = '02:00:00:00:00:02'
  const link = [toPort(accepted, original), toPort(unaccepted, original), toPort(unaccepted, own)]
  const { peers } = await NetworkState.load(tables, new FakeReader(hosts, { link }), hosts, healthy, NOW)
  const resolve = (peerChassisId) => peers.resolveHost({ peerHostname: advertised, peerChassisId })
  expect([resolve(original), resolve(own)]).toEqual([accepted, unaccepted])
})
