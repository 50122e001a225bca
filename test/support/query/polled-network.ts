import { pollOnce } from '../../../lab/replay/poll-once.ts'
import type { DeviceSession, PollResult } from '../../../src/collect/driver.ts'
import { getTableTitle, tables } from '../../../src/tables/index.ts'
import type { FakeNetwork } from './fake-network.ts'
import { agent, HOUR, NOW, polledDevice } from './fake-reader.ts'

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

/** Polls a device once, and adds it to a fake network as the poller would report it. */
export async function addPolledNode(
  network: FakeNetwork,
  hostname: string,
  driver: string,
  session: DeviceSession,
): Promise<PollResult[]> {
  const polls = await pollOnce(session)
  const readings = new Map(polls.flatMap((result) => [...result.tables]))
  const unreadable: Record<string, { since: number; why: string }> = {}
  const leftOut: Record<string, number> = {}
  for (const [{ name }, reading] of readings) {
    if (reading.state === 'unreadable')
      unreadable[getTableTitle(name)] = { since: NOW - HOUR, why: reading.reason }
    if (reading.state !== 'read') continue
    if (reading.leftOut) leftOut[getTableTitle(name)] = reading.leftOut
    for (const row of reading.rows) network.put(name, hostname, row)
  }
  const missing = tables.filter((table) => (readings.get(table)?.state ?? 'not-provided') === 'not-provided')
  const device = polledDevice(
    hostname,
    { driver },
    {},
    missing.map(({ name }) => name),
  )
  network.agents.set(hostname, { ...device, info: { ...device.info, unreadable, leftOut } })
  return polls
}
