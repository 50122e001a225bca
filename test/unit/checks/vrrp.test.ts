import { expect, it } from 'vitest'
import type { Row } from '../../../src/tables/core/table.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { NOW } from '../../support/query/fake-reader.ts'

const VIRTUAL = '10.0.1.1'
const ROUTER = { interface: 'eth1', vrid: 7, family: 'ipv4', daemon: 'keepalived', addresses: [VIRTUAL] }

function createGateways(states: string, toOverrides: (n: number) => Row = () => ({})): FakeNetwork {
  const network = new FakeNetwork()
  for (const [n, state] of states.split(' ').entries()) {
    const host = `gw${n}`
    network.node(host).link(host, 'eth1', { type: 'eth' })
    network.put('vrrp', host, { ...ROUTER, state, ...toOverrides(n) })
  }
  return network
}

const onBoth = (reason: string, mark = '') => [`${mark}gw0: ${reason}`, `${mark}gw1: ${reason}`]
const SPLIT = onBoth('more than one master: gw0, gw1')

it.each([
  ['master backup', []],
  ['master shutdown', []],
  ['master master', SPLIT],
  ['backup backup', onBoth('no master')],
  ['master stopped', ['gw1: keepalived is not running']],
  ['stopped', ['gw0: keepalived is not running', 'gw0: no master']],
  ['backup', ['? gw0: the master is not a monitored node']],
])('routers in the states %s', async (states, findings) => {
  expect(await listFindings(createGateways(states), 'vrrp')).toEqual(findings)
})

it.each<[string, string, (n: number) => Row, string[]]>([
  ['with different VRIDs', 'master master', (vrid) => ({ vrid }), SPLIT],
  ['in different VRFs', 'master master', (n) => ({ vrf: `vrf${n}` }), []],
  [
    'of vrrpd',
    'backup backup',
    () => ({ daemon: 'vrrpd' }),
    onBoth('the master is not a monitored node', '? '),
  ],
])('routers %s, in the states %s', async (_, states, toOverrides, findings) => {
  expect(await listFindings(createGateways(states, toOverrides), 'vrrp')).toEqual(findings)
})

it.each([
  ['fd00:1::3/64', SPLIT],
  ['fd00:2::3/64', []],
])('a link-local address is shared only within a subnet: %s', async (address, findings) => {
  const network = createGateways('master master', () => ({ addresses: ['fe80::1'] }))
  network.address('gw0', 'eth1', 'fd00:1::2/64').address('gw1', 'eth1', address)
  expect(await listFindings(network, 'vrrp')).toEqual(findings)
})

it('does not fail during an election, or for a master whose agent is silent', async () => {
  const electing = createGateways('backup backup')
  Object.assign(electing.rows('vrrp')[0]!, { agentTime: NOW - 1000 })
  expect(await listFindings(electing, 'vrrp')).toEqual(onBoth('an election is in progress', '? '))
  const findings = await listFindings(createGateways('master backup backup').silent('gw0'), 'vrrp')
  expect(findings.map((finding) => finding.slice(0, 5)).sort()).toEqual(['? gw0', '? gw1', '? gw2'])
})

it('the address on the standby interface of vrrpd is no duplicate', async () => {
  const network = createGateways('master backup').address('gw0', 'eth1', `${VIRTUAL}/24`)
  network.link('gw1', 'vrrp7', { type: 'macvlan', state: 'down', macAddress: '00:00:5e:00:01:07' })
  network.address('gw1', 'vrrp7', `${VIRTUAL}/24`)
  expect(await listFindings(network, 'addresses')).toEqual([])
  expect(await listFindings(network.change('gw1', 'vrrp7', { state: 'up' }), 'addresses')).toHaveLength(2)
})

it('a failover is no loss to the baseline', async () => {
  const network = createGateways('master backup').node('pc')
  network.link('pc', 'eth1', { type: 'eth' })
  network.node('sw').link('sw', 'br0', { type: 'bridge' })
  for (const [n, host] of ['gw0', 'gw1', 'pc'].entries()) {
    network.link('sw', `swp${n}`, { master: 'br0' })
    network.cable(host, 'eth1', 'sw', `swp${n}`).address(host, 'eth1', `10.0.1.${n + 2}/24`)
  }
  network.route('pc', '0.0.0.0/0', [`${VIRTUAL}: eth1`], { protocol: 'static' })
  await network.address('gw0', 'eth1', `${VIRTUAL}/24`).learn()
  expect(`${[...network.baseline.values()]}`).toContain('10.0.1.2')
  expect(`${[...network.baseline.values()]}`).not.toContain(`@${VIRTUAL}`)
  network.drop('address', ({ row }) => row.address === `${VIRTUAL}/24`)
  network.drop('route', ({ row }) => row.prefix === `${VIRTUAL}/32`).address('gw1', 'eth1', `${VIRTUAL}/32`)
  expect(await listFindings(network, 'reachability')).toEqual([])
})

it('does not fail the backups of a master whose agent does not report VRRP', async () => {
  const network = new FakeNetwork()
  const backup = {
    interface: 'eth1',
    vrid: 7,
    family: 'ipv4',
    daemon: 'keepalived',
    addresses: ['10.0.1.1'],
    state: 'backup',
  }
  for (const n of [0, 1, 2]) network.node(`gw${n}`).link(`gw${n}`, 'eth1', { type: 'eth' })
  for (const n of [1, 2]) network.put('vrrp', `gw${n}`, backup)
  expect((await listFindings(network, 'vrrp')).join()).toContain('no master')
  network.address('gw0', 'eth1', '10.0.1.1/32')
  expect((await listFindings(network, 'vrrp')).join()).not.toContain('no master')
})

it('lists routers without a virtual address as not checked, and fails one that stops', async () => {
  expect(
    await listFindings(
      createGateways('unknown stopped', () => ({ addresses: [] })),
      'vrrp',
    ),
  ).toEqual(['gw1: keepalived is not running', ...onBoth('no virtual address identifies its peers', '? ')])
})

it('does not take a real server with the virtual address on its loopback for the master', async () => {
  const network = createGateways('backup backup')
  network.node('web').address('web', 'lo', `${VIRTUAL}/32`).link('web', 'lo', { type: 'loopback' })
  expect(await listFindings(network, 'vrrp')).toEqual(onBoth('no master'))
})
