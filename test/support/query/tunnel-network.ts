import type { Row } from '../../../src/tables/core/table.ts'
import { FakeNetwork } from './fake-network.ts'

export type TunnelType = 'wireguard' | 'gre'

/**
 * Two sites, each with a host, and the tunnel `tun0` between them. The provider `isp` joins their `eth1`.
 * @param isMonitored false for a provider without an agent
 * @param changes further fields of the tunnel's row on each site
 */
export function twoSites(type: TunnelType, isMonitored: boolean, ...changes: readonly Row[]): FakeNetwork {
  const network = new FakeNetwork()
  if (isMonitored) network.node('isp')
  for (const n of [1, 2]) {
    const site = `site${n}`
    const host = `h${n}`
    const far = 3 - n
    network.node(site).node(host)
    const wan = network.link(site, 'eth1')
    const lan = network.link(site, 'eth2')
    const nic = network.link(host, 'eth1')
    const provider = isMonitored ? network.link('isp', `eth${n}`) : `02:99:00:00:00:0${n}`
    if (isMonitored)
      network
        .address('isp', `eth${n}`, `192.0.${n}.1/24`)
        .neighbor('isp', `eth${n}`, `192.0.${n}.2`, wan)
        .cable('isp', `eth${n}`, site, 'eth1')
    network.link(site, 'tun0', { type, macAddress: null, mtu: 1420 })
    network
      .address(site, 'eth1', `192.0.${n}.2/24`)
      .address(site, 'eth2', `10.${n}.0.1/24`)
      .address(site, 'tun0', `10.200.0.${n}/24`)
      .address(host, 'eth1', `10.${n}.0.10/24`)
      .neighbor(site, 'eth1', `192.0.${n}.1`, provider)
      .neighbor(site, 'eth2', `10.${n}.0.10`, nic)
      .neighbor(host, 'eth1', `10.${n}.0.1`, lan)
      .cable(site, 'eth2', host, 'eth1')
      .route(site, '0.0.0.0/0', [`192.0.${n}.1: eth1`], { protocol: 'static' })
      .route(site, `10.${far}.0.0/24`, [`10.200.0.${far}: tun0`], { protocol: 'static' })
      .route(host, '0.0.0.0/0', [`10.${n}.0.1: eth1`], { protocol: 'static' })
    const common = { interface: 'tun0', state: 'up' }
    const local = `192.0.${n}.2`
    const remote = `192.0.${far}.2`
    const gre = { type, local, remote, inKey: null, outKey: null, ttl: null, underlay: null }
    const peer = {
      ...{ peer: `key${far}`, keyId: `key${n}`, endpoint: remote, endpointPort: 51820, listenPort: 51820 },
      ...{ allowedIps: [`10.${far}.0.0/24`, `10.200.0.${far}/32`], lastHandshake: null, keepalive: null },
      ...{ hasPresharedKey: false, fwmark: null },
    }
    if (type === 'gre') network.put('tunnel', site, { ...common, ...gre, ...changes[n - 1] })
    else network.put('wireguard', site, { ...common, ...peer, ...changes[n - 1] })
  }
  return network
}
