import type { AgentRecord, StoreHealth, StoreReader } from '../../contracts/queries/store-reader.ts'
import { isTableCurrent } from '../../network/state/unreadable-tables.ts'
import { ntpTable } from '../../tables/host/ntp.ts'
import { servicesTable } from '../../tables/host/services.ts'

const TABLES = [ntpTable.name, servicesTable.name]
const TIME_SERVICES: readonly unknown[] = ['chrony', 'chronyd', 'ntp', 'ntpd', 'ntpsec', 'systemd-timesyncd']

/**
 * Returns the hosts on which no time daemon is set up. A stopped systemd-timesyncd leaves no row in `ntp`
 * either, but its service shows that it should run.
 */
export async function readHostsWithoutTimeDaemon(
  store: StoreReader,
  agents: readonly AgentRecord[],
  health: StoreHealth,
  now: number,
): Promise<ReadonlySet<string>> {
  const candidates = agents
    .filter(({ info }) => info.ntpSync === undefined && !info.notProvided?.includes(ntpTable.name))
    .filter((agent) => TABLES.every((table) => isTableCurrent(agent, table, health, now)))
    .map(({ hostname }) => hostname)
  const hosts = new Set(candidates)
  if (hosts.size === 0) return hosts
  const [clocks = [], services = []] = await store.rows(TABLES, candidates, (hostname) =>
    hosts.delete(hostname),
  )
  for (const { hostname } of clocks) hosts.delete(hostname)
  for (const { hostname, row } of services)
    if (TIME_SERVICES.includes(row.service) && (row.active || row.status !== 'ok')) hosts.delete(hostname)
  return hosts
}
