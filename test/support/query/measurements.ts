import type { FakeNetwork } from './fake-network.ts'

export const LOSSY = { state: 'lossy', lossPercent: 5, impairment: 'loss' }
export const LARGE = { state: 'lossy', lossPercent: 100, impairment: 'large-packets', mtu: 1500 }

/** Returns the loopback of a router, or the address of a host. */
function findAddress(network: FakeNetwork, hostname: string): string {
  const { row } = network.rows('address').find((stored) => stored.hostname === hostname)!
  return String(row.address).split('/')[0]!
}

/** Adds the result of a probe, by default a good one. */
export function addProbe(network: FakeNetwork, from: string, to: string, result = {}): FakeNetwork {
  const pair = { vrf: 'default', source: findAddress(network, from), target: findAddress(network, to) }
  const good = { state: 'ok', lossPercent: 0, rttMs: 1 }
  return network.put('probe', from, { ...pair, targetHostname: to, kind: 'host', ...good, ...result })
}

export function addRetransmissions(network: FakeNetwork, from: string, to: string): FakeNetwork {
  const pair = { source: findAddress(network, from), target: findAddress(network, to) }
  return network.put('retransmission', from, { kind: 'lossy', ...pair, lossPercent: 1 })
}
