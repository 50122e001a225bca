import type { RedisReport } from '../../definitions/server-report.ts'
import { type ReportsByAddress, toDecision } from './cluster-facts.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

/**
 * Decides the next step in switching between clear text and TLS-only. Addresses and ports stay the same, and
 * Redis is reconfigured while it runs. The master switches first, because a replica that did could not
 * connect; replication then reconnects and resumes. Once every reachable Redis has switched, all Sentinels
 * restart together, because Sentinels in different modes cannot communicate.
 * @param master the master's own Redis report
 */
export function decideTlsMode(
  { mine }: ControlDecisionInput,
  master: RedisReport | undefined,
  members: ReportsByAddress,
): ControlDecision | undefined {
  const { redis, sentinel } = mine
  if (!redis?.tls || master?.role !== 'master') return undefined
  const refused = master.clearText === 'refused'
  const matchesMode = (service: { readonly onlyTls?: boolean } | undefined) =>
    (service?.onlyTls === true) === refused
  if (!matchesMode(redis)) {
    if (redis.role !== 'master' && !matchesMode(master)) return undefined
    const code = refused ? 'refusing-clear-text' : 'allowing-clear-text'
    return toDecision({ do: 'refuse-clear-text', enabled: refused }, code)
  }
  const allMatch = [...members.values()].every((report) => !report.redis || matchesMode(report.redis))
  if (!sentinel || matchesMode(sentinel) || !allMatch) return undefined
  return toDecision({ do: 'stop-sentinel' }, 'sentinel-other-way')
}
