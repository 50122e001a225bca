import type { Logger } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { ensureInfluxPassword, toInfluxEndpoint } from './influx/credentials.ts'
import { INFLUX_PROXY_PORT, resolveInfluxHost } from './influx/names-and-ports.ts'
import { InfluxReadProxy } from './influx/read-proxy.ts'
import { InfluxStore } from './influx/store.ts'
import type { StatsStore } from './store.ts'

/* Selects the database behind StatsStore. No other module of the product imports from influx/. */

export const openStatsStore = (paths: InstallPaths): StatsStore => new InfluxStore(toInfluxEndpoint(paths))

/** Returns the passwords of the database's users, generating them if necessary. */
export const ensureStatsPasswords = (paths: InstallPaths): readonly [admin: string, reader: string] => [
  ensureInfluxPassword(paths.influxPassword),
  ensureInfluxPassword(paths.grafanaPassword),
]

/** Gives local clients such as Grafana read-only access, in the database's own query language. */
export async function openStatsReadPort(
  paths: InstallPaths,
  address: string | undefined,
  log: Pick<Logger, 'error'>,
): Promise<{ close(): Promise<void> }> {
  const proxy = new InfluxReadProxy(toInfluxEndpoint(paths), log)
  await proxy.open(resolveInfluxHost(address), INFLUX_PROXY_PORT)
  return proxy
}
