import { describe, expect, it } from 'vitest'
import { listNumbers, readLimit, runCheck } from '../../support/limits.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { twoSites } from '../../support/query/tunnel-network.ts'
import { overlay } from '../query/trace/helpers.ts'

const toIp = (n: number, first = 10) => `${first}.${n >> 16}.${(n >> 8) & 255}.${n & 255}`

/** The nodes a and b, whose ports `swp1` are cabled. */
const createLink = () => new FakeNetwork().node('a').node('b').routed('a', 'swp1', 'b', 'swp1')

describe('a fault is found behind any number of healthy items:', () => {
  it('subnets of a port', async () => {
    const network = createLink().address('b', 'swp1', '11.1.244.2/24')
    for (const n of listNumbers(500)) network.address('a', 'swp1', `${toIp(256 * n + 1, 11)}/24`)
    expect((await runCheck(network, 'vlan')).reasons[0]).toMatch(/^IP subnet mismatch .{1,300}$/)
    network.address('a', 'swp1', '11.1.244.1/25')
    expect((await runCheck(network, 'vlan')).reasons[0]).toMatch(/^prefix length mismatch/)
    network.address('a', 'swp1', '11.1.244.9/24')
    expect((await runCheck(network, 'vlan')).outcome).toBe('passed')
  })

  it('interfaces on a port', async () => {
    const network = createLink()
    for (const n of listNumbers(4100)) network.link('a', `mac${n}`, { type: 'macvlan', parent: 'swp1' })
    for (const [host, mtu] of Object.entries({ a: 1500, b: 9000 }))
      network.link(host, 'swp1.7', { type: 'vlan', parent: 'swp1', vlans: ['7'], mtu })
    expect((await runCheck(network, 'mtu')).reasons).toContain('swp1.7: MTU Mismatch (1500, 9000)')
  })

  it('ports of a bridge, whose address a cloned host has too', async () => {
    const network = new FakeNetwork()
    for (const host of ['a', 'b']) {
      network.node(host).link(host, 'br0', { type: 'bridge', macAddress: '02:aa:00:00:00:01' })
      for (const n of listNumbers(50)) network.link(host, `eth${n}`, { type: 'eth', master: 'br0' })
      network.address(host, 'br0', '10.1.1.1/24').cable(host, 'eth49', 'switch', host)
    }
    expect((await runCheck(network, 'addresses')).reasons).toContain('duplicate address: also on b br0')
  })

  it('jumbo ports, of which the last feeds a tunnel', async () => {
    const network = overlay().settings('leaf01', 'vni10', { underlay: 'swp51' })
    for (const n of listNumbers(200)) {
      network.routed('leaf01', `p${n}`, 'server01', `p${n}`)
      network.change('leaf01', `p${n}`, { master: 'bridge', vlans: [n < 199 ? '20-30' : '5-10'] })
    }
    network.change('leaf01', 'swp1', { mtu: 1500 })
    const reason = 'MTU 9216 is too small for VXLAN: packets of 9216 bytes need 9266'
    expect((await runCheck(network, 'mtu')).reasons).toContain(reason)
    network.change('leaf01', 'p199', { vlans: ['11'] })
    expect((await runCheck(network, 'mtu')).reasons).not.toContain(reason)
  })

  function createVteps(...targets: string[][]): FakeNetwork {
    const network = overlay()
    for (const [i, importRt] of targets.entries()) {
      const vni = { vni: 10, type: 'L2', vtepIp: `10.0.0.1${i + 1}`, inKernel: true }
      network.put('evpn', `leaf0${i + 1}`, { ...vni, importRt, exportRt: importRt })
    }
    return network
  }

  it('route targets', async () => {
    const many = listNumbers(2000).map((n) => `1:${n + 100}`)
    const mismatch = expect.stringMatching(/^route target mismatch/)
    expect((await runCheck(createVteps(many, ['2:5']), 'evpn')).reasons).toContainEqual(mismatch)
    expect((await runCheck(createVteps(many, ['1:2099']), 'evpn')).reasons).not.toContainEqual(mismatch)
  })

  it('local MAC addresses, of which a VTEP has learned none or only the last', async () => {
    const network = createVteps(['1:1'], ['1:1']).drop('mac', () => true)
    for (const n of listNumbers(50)) network.learned('leaf01', `02:aa:00:00:00:${n + 10}`, 'swp1')
    const check = async () => (await runCheck(network, 'evpn', { 'mac-consistency': true })).reasons
    expect(await check()).toContain('no MACs learned from VTEP 10.0.0.11')
    network.learned('leaf02', '02:aa:00:00:00:59', 'vni10', { vtep: '10.0.0.11', remote: true })
    expect(await check()).not.toContain('no MACs learned from VTEP 10.0.0.11')
  })

  it('neighbors of a port, of which the last shows that it is on a shared segment', async () => {
    const network = createLink().change('b', 'swp1', { mtu: 1500 }).node('c')
    for (const n of listNumbers(150))
      network.put('lldp', 'a', { interface: 'swp1', peerHostname: 'b', peerInterface: 'swp1', peerPortId: n })
    expect((await runCheck(network, 'mtu')).outcome).toBe('failed')
    network.put('lldp', 'a', { interface: 'swp1', peerHostname: 'c', peerInterface: 'swp1' })
    expect((await runCheck(network, 'mtu')).reasons).toEqual([])
  })
})

/** Each network has a fault in the last of `count` items. */
const LIMITED_CHECKS: [check: string, limit: number, build: (count: number) => FakeNetwork, args?: object][] =
  [
    [
      'vrrp',
      readLimit('MAX_ADDRESSES', 'vrrp'),
      (count) => {
        const router = { interface: 'swp1', vrid: 7, state: 'master', daemon: 'vrrpd' }
        const addresses = listNumbers(count).map((n) => toIp(n))
        return createLink()
          .put('vrrp', 'a', { ...router, addresses })
          .put('vrrp', 'b', { ...router, addresses: addresses.slice(-1) })
      },
    ],
    [
      'mtu',
      readLimit('MAX_COMPARED_HOSTS'),
      (count) => {
        const network = overlay()
          .change('server02', 'eth1', { mtu: 9000 })
          .change('leaf02', 'swp1', { mtu: 9000 })
        for (const host of ['server01', 'server02']) network.settings(host, 'eth1', { ipv4Forwarding: false })
        network.node('elsewhere')
        for (const n of listNumbers(count - 1)) {
          network.link('elsewhere', `tap${n}`, { type: 'tap' })
          network.put('address', 'elsewhere', {
            address: '172.16.10.7/24',
            interface: `tap${n}`,
            vrf: 'default',
          })
          network.settings('elsewhere', `tap${n}`, { ipv4Forwarding: false, arp: false })
        }
        return network
      },
      { tests: '6' },
    ],
    [
      'tunnels',
      readLimit('MAX_STEPS_PER_TUNNEL'),
      (count) => {
        const network = twoSites('gre', false)
        network.link('site1', 'eth9', { state: 'down' })
        const gateways = listNumbers(count - 1).map((n) => `${toIp(n, 11)}: eth1`)
        return network.route('site1', '192.0.2.2/32', [...gateways, '12.0.0.1: eth9'])
      },
    ],
  ]

it.each(LIMITED_CHECKS)(
  'check %s finds a fault in item %i, and is cut short at the next',
  async (check, limit, build, args = {}) => {
    expect((await runCheck(build(limit), check, args)).outcome).toBe('failed')
    expect((await runCheck(build(limit + 1), check, args)).outcome).toBe('cut short')
  },
)

it.each(['link', 'route'])(
  'a node whose %s table does not fit in memory cuts a check short',
  async (table) => {
    const network = overlay()
    expect((await runCheck(network, 'reachability')).outcome).toBe('passed')
    const huge = 'x'.repeat(70 * 2 ** 20)
    if (table === 'link') network.link('spine01', 'swp9', { alias: huge })
    else network.route('spine01', '10.0.0.11/32', [], { metric: 9, protocol: huge })
    expect((await runCheck(network, 'reachability')).outcome).toBe('cut short')
  },
)
