import { leafSpine } from '../../unit/query/trace/helpers.ts'
import { FakeNetwork, linkLocal } from './fake-network.ts'
import { putChain } from './fake-rulesets.ts'

export const DB = { ip: '172.16.10.50', mac: '02:99:00:00:00:50' }
export const PROVIDER = { ip: '203.0.113.1', mac: '02:99:00:00:00:01' }
const STATIC = { protocol: 'static' }

/** Adds a host without an agent to the LAN of leaf02. */
export function attachHost(network: FakeNetwork, { ip, mac } = DB, port = 'swp7'): FakeNetwork {
  return network
    .neighbor('leaf02', 'br10', ip, mac)
    .learned('leaf02', mac, port, { bridge: 'br10', vlan: null })
}

/** Removes the ARP and FDB entries of an address. */
export const ageOut = (network: FakeNetwork, { mac } = DB): FakeNetwork =>
  network
    .drop('neighbor', ({ row }) => row.macAddress === mac)
    .drop('mac', ({ row }) => row.macAddress === mac)

/** A fake leaf-spine network. leaf02 has a LAN with a host without an agent, and the exit to a provider. */
export function createEdgeNetwork({ hasNat = false } = {}): FakeNetwork {
  const network = leafSpine()
  for (const name of ['br10', 'br20']) network.link('leaf02', name, { type: 'bridge' })
  for (const name of ['swp7', 'swp8']) network.link('leaf02', name, { master: 'br10' })
  network.link('leaf02', 'swp9')
  attachHost(network.address('leaf02', 'br10', '172.16.10.1/24')).address('leaf02', 'swp9', '203.0.113.2/30')
  network
    .neighbor('leaf02', 'swp9', PROVIDER.ip, PROVIDER.mac)
    .route('leaf02', '0.0.0.0/0', [`${PROVIDER.ip}: swp9`], STATIC)
  for (const n of [1, 2])
    network.route(`spine0${n}`, '0.0.0.0/0', [`${linkLocal('leaf02', `swp5${n}`)}: swp2`], STATIC)
  network.route(
    'leaf01',
    '0.0.0.0/0',
    [1, 2].map((n) => `${linkLocal(`spine0${n}`, 'swp1')}: swp5${n}`),
    STATIC,
  )
  return hasNat ? putChain(network, 'leaf02', 'postrouting', ['oifname "swp9" masquerade'], 'nat') : network
}

/**
 * Two fake sites, each with a router and a server, around one router without an agent.
 * @param count the gateways in all; a third router has the further ones
 */
export function createSites(count = 2): FakeNetwork {
  const network = new FakeNetwork()
  for (let n = 1; n <= count; n++) {
    const router = `r${Math.min(n, 3)}`
    const server = `h${n}`
    const id = `${n >> 8}.${n & 255}`
    const toMac = (kind: number) => `02:0${kind}:00:00:0${n >> 8}:${(n & 255).toString(16).padStart(2, '0')}`
    if (n <= 3) network.node(router, n === 3 ? '10.9.0.3' : undefined)
    const port = n > 2 ? `swp${n}` : 'swp1'
    network.link(router, port, { macAddress: toMac(1) })
    network.address(router, port, `10.${id}.2/30`).neighbor(router, port, `10.${id}.1`, toMac(2))
    network.route(router, n > 2 ? `10.1.${n}.0/24` : '0.0.0.0/0', [`10.${id}.1: ${port}`], STATIC)
    if (n > 2) continue
    const lan = network.link(router, 'swp2')
    const nic = network.node(server).link(server, 'eth1')
    network.address(router, 'swp2', `192.168.${n}.1/24`).address(server, 'eth1', `192.168.${n}.10/24`)
    network.neighbor(router, 'swp2', `192.168.${n}.10`, nic).neighbor(server, 'eth1', `192.168.${n}.1`, lan)
    network.cable(router, 'swp2', server, 'eth1').route(server, '0.0.0.0/0', [`192.168.${n}.1: eth1`], STATIC)
  }
  return network
}
