import { expect, it } from 'vitest'
import { parseCablingBlueprint } from '../../../src/admin/uploads/blueprint/parse.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'

const check = async (network: FakeNetwork, statements: string) =>
  listFindings(network, 'topology', (await parseCablingBlueprint('a.dot', `graph { ${statements} }`)).cables)

function createLeaf(neighbor: Row, hostname = 'leaf01'): FakeNetwork {
  const network = new FakeNetwork().node(hostname)
  network.link(hostname, 'swp1')
  return network.put('lldp', hostname, { interface: 'swp1', peerInterface: 'swp1', ...neighbor })
}

/** leaf01 and server01 both have an agent. server01 advertises a MAC address and the description `Uplink`. */
function createPair(): FakeNetwork {
  const macAddress = '02:aa:00:00:00:01'
  const port = { peerInterface: 'Uplink', peerPortId: macAddress, peerPortDescription: 'Uplink' }
  const network = createLeaf({ peerHostname: 'server01', ...port }).node('server01')
  network.link('server01', 'eth1', { macAddress })
  const leafPort = { peerInterface: 'swp1', peerPortId: 'swp1', peerPortDescription: 'swp1' }
  return network.put('lldp', 'server01', { interface: 'eth1', peerHostname: 'leaf01', ...leafPort })
}

it.each([
  // Case 097: the core of another pod.
  ['hostnametype="fqdn" LLDP="match_hostname=fqdn"', 'core1.pod2.net', false],
  ['LLDP="match_hostname=fqdn"', 'Core1.pod1.net.', true],
  ['LLDP="match_hostname=fqdn"', 'core1', false],
  ['', 'core1', true],
  ['', 'core1.pod2.net', false],
  ['LLDP="match_hostname=hostname"', 'core1.pod2.net', true],
  ['LLDP="match_hostname=hostname"', 'core2.pod1.net', false],
])('with `%s`, %s is core1.pod1.net: %s', async (options, peerHostname, matches) => {
  expect(
    await check(createLeaf({ peerHostname }), `${options} leaf01:swp1 -- "core1.pod1.net":swp1`),
  ).toEqual(matches ? [] : [`leaf01: miscabled: connected to ${peerHostname} swp1`])
})

it('ignores the domain of a node with hostnametype=hostname, unless it tells two nodes apart', async () => {
  const network = createLeaf({ peerHostname: 'isp' }, 'leaf01.lab')
  const cable = '"leaf01.example.net":swp1 -- isp:swp1'
  const unknown = '? leaf01.example.net: no agent with this hostname'
  expect(await check(network, `hostnametype=hostname ${cable}`)).toEqual([])
  expect(await check(network, `hostnametype=fqdn ${cable}`)).toEqual([unknown])
  expect(await check(network, `hostnametype=hostname ${cable} "leaf01.x":1 -- isp:2`)).toContain(unknown)
})

it.each<[Row, string[]]>([
  [{ peerPortId: 'swp1', peerPortDescription: 'to leaf' }, []],
  [
    { peerPortId: 'swp1', peerPortDescription: 'spare' },
    ['leaf01: miscabled: connected to isp swp1 (port description "spare")'],
  ],
  [{ peerPortId: '17', peerInterface: 'to leaf' }, []],
  [{ peerPortId: 'swp1' }, ['? leaf01: the agent on leaf01 does not report port descriptions; upgrade it']],
])('compares the port description of %j', async (port, findings) => {
  const cable = 'leaf01:swp1 -- isp:"to leaf" [LLDP="match_type=portdescr"]'
  expect(await check(createLeaf({ peerHostname: 'isp', ...port }), cable)).toEqual(findings)
})

it('identifies a port by its MAC address, or by its description if the blueprint says so', async () => {
  expect(await check(createPair(), 'leaf01:swp1 -- server01:eth1')).toEqual([])
  expect(await listFindings(createPair(), 'mtu')).toEqual([])
  expect(await check(createPair(), 'LLDP="match_type=portdescr" leaf01:swp1 -- server01:Uplink')).toEqual([])
})
