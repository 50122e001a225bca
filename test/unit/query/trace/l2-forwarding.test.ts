import { expect, it } from 'vitest'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { getMac, overlay, trace, tracePaths } from './helpers.ts'

const NEAR = '172.16.10.101'
const FAR = '172.16.10.102'

it('does not start at the destination when the source is silent', async () => {
  expect((await trace(overlay().silent('server01'), FAR, NEAR)).exit).toBe(2)
})

it('drops at an anycast gateway that is down, although its SVI is up', async () => {
  const network = overlay()
  network.link('leaf01', 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'] })
  const gateway = network.link('leaf01', 'vlan10-v0', { type: 'macvlan', parent: 'vlan10', state: 'down' })
  network.learned('leaf01', gateway, 'bridge', { origin: true })
  network
    .route('server01', '0.0.0.0/0', ['172.16.10.1: eth1'])
    .neighbor('server01', 'eth1', '172.16.10.1', gateway)
  expect((await tracePaths(network, '10.0.0.11', NEAR)).join()).toContain('interface-down(leaf01, vlan10-v0)')
})

it('drops at an SVI that is down', async () => {
  const network = overlay()
  const gateway = network.link('leaf01', 'vlan10', {
    type: 'vlan',
    parent: 'bridge',
    vlans: ['10'],
    state: 'down',
  })
  network.learned('leaf01', gateway, 'bridge', { origin: true })
  network
    .route('server01', '0.0.0.0/0', ['172.16.10.1: eth1'])
    .neighbor('server01', 'eth1', '172.16.10.1', gateway)
  expect(await trace(network, '10.0.0.12', 'server01')).toMatchObject({
    exit: 1,
    body: expect.stringContaining('interface-down(leaf01, vlan10)'),
  })
})

it('reaches peerlink.4094 although the bridge of peerlink lacks that VLAN', async () => {
  const network = overlay().cable('leaf01', 'peerlink', 'leaf02', 'peerlink')
  for (const i of [1, 2]) {
    network.link(`leaf0${i}`, 'peerlink', { master: 'bridge', vlans: ['1', '10'], pvid: 1 })
    const mac = network.link(`leaf0${i}`, 'peerlink.4094', {
      type: 'vlan',
      parent: 'peerlink',
      vlans: ['4094'],
    })
    network.address(`leaf0${i}`, 'peerlink.4094', `10.9.0.${i}/24`)
    network.neighbor(`leaf0${3 - i}`, 'peerlink.4094', `10.9.0.${i}`, mac)
  }
  expect((await trace(network, '10.9.0.2', 'leaf01')).exit).toBe(0)
})

it.each([
  [['vni10'], 1500],
  [['swp51', 'swp52'], 1450],
])('limits the tunnel MTU by %j on the ingress VTEP', async (names, mtu) => {
  const network = overlay()
  for (const name of names) network.change('leaf01', name, { mtu: 1500 })
  expect((await trace(network, FAR, 'server01')).lines).toContain(`Path MTU: ${mtu}`)
})

it('does not enter through a port blocked by STP', async () => {
  const network = new FakeNetwork()
  for (const [i, name] of ['a', 'b', 'c'].entries()) {
    network.node(name).link(name, 'br', { type: 'bridge' })
    network.address(name, 'br', `10.9.0.${i + 1}/24`)
    for (const port of ['swp1', 'swp2']) network.link(name, port, { master: 'br' })
  }
  network.cable('a', 'swp1', 'c', 'swp1').cable('a', 'swp2', 'b', 'swp1').cable('b', 'swp2', 'c', 'swp2')
  network.put('stp', 'c', { bridge: 'br', blocked: ['swp1'] })
  network.neighbor('a', 'br', '10.9.0.3', getMac(network, 'c', 'br'))
  expect((await tracePaths(network, '10.9.0.3', 'a'))[0]).toBe('1  a -- a:swp2 -- b:swp2 -- c:br')
})

it('reports a flood as incomplete, not dropped, if the VXLAN table is unreadable', async () => {
  const network = overlay()
    .drop('mac', () => true)
    .silent('leaf01', { vxlan: { since: 1, why: 'ip hangs' } })
  expect((await trace(network, FAR, 'server01')).exit).toBe(2)
})
