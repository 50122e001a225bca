import type { ServerReport } from '../../../../src/protocol/cluster/server-report.ts'
import type { StoreEngine } from '../../../../src/protocol/values/engine.ts'

export const REDIS_7: StoreEngine = { name: 'redis', version: '7.0.15', rdbVersion: 10 }
export const REDIS_8: StoreEngine = { name: 'redis', version: '8.0.2', rdbVersion: 12 }
export const VALKEY_8: StoreEngine = { name: 'valkey', version: '8.1.1', rdbVersion: 11 }
export const VALKEY_9: StoreEngine = { name: 'valkey', version: '9.1.0', rdbVersion: 80 }

/** Gives each report its engine, by address. A server without one is like those of release 0.2.0. */
export function withEngines(
  engines: Readonly<Record<string, StoreEngine | undefined>>,
  reports: readonly ServerReport[],
): ServerReport[] {
  return reports.map((report) => {
    const engine = engines[report.ip]
    return engine && report.redis ? { ...report, redis: { ...report.redis, engine } } : report
  })
}
