import { tables } from '../../../src/tables/index.ts'
import type { FakeNetwork } from './fake-network.ts'
import { agent, HOUR, NOW } from './fake-reader.ts'

const ROUTER_TABLES = ['link', 'address', 'route', 'neighbor', 'lldp', 'bgp']

/** Turns a node of a fake network into a polled device that has only these tables, and no local routes. */
export function poll(
  network: FakeNetwork,
  hostname: string,
  provided = ROUTER_TABLES,
  status = {},
): FakeNetwork {
  const notProvided = tables.map(({ name }) => name).filter((name) => !provided.includes(name))
  const device = {
    ...({ driver: 'snmp', address: '192.0.2.9', poller: '192.0.2.1', state: 'ok' } as const),
    ...{ since: NOW - HOUR, answered: NOW - 10_000, configured: NOW - HOUR, ...status },
  }
  network.agents.set(hostname, agent(hostname, {}, { device, notProvided }))
  for (const name of notProvided) network.drop(name, (stored) => stored.hostname === hostname)
  return network.drop('route', (stored) => stored.hostname === hostname && stored.row.type === 'local')
}

/** Dates a node's rows of a table as changed some seconds ago. */
export function touch(network: FakeNetwork, table: string, hostname: string, seconds: number): FakeNetwork {
  for (const stored of network.rows(table))
    if (stored.hostname === hostname) Object.assign(stored, { agentTime: NOW - 1000 * seconds })
  return network
}
