import { CLUSTER_HEALTH_STATES, type ClusterHealth, createUnknownHealth } from '../../model/cluster/health.ts'
import { healthReasons } from '../../model/messages/health-reasons.ts'
import { lookOfNow, type Verdict, verdictOn, writesAt } from './probes.ts'
import type { Look, Situation } from './types.ts'

/** Whether writes are taken, and by whom. */
interface Writes extends Verdict {
  /** False: a server that does not answer may know better. */
  readonly known: boolean
  readonly master?: string
}

/**
 * The servers as a whole, by the same verdicts as the health endpoints of each. It asks nobody: it is what
 * the control loop saw last. What is not known is not in order.
 */
export function checkOf(situation: Situation): ClusterHealth {
  const look = lookOfNow(situation)
  if (!look) return createUnknownHealth(healthReasons.toMessage(verdictOn('health', situation).why))
  const writes = writesOf(look, situation.now)
  const { servers, reports, formed, doing, ageMs } = look
  const silent = reports.get(writes.master ?? '')?.notifierSilentSeconds
  const seen = [
    writes.why,
    ...(writes.master !== undefined && silent !== undefined
      ? [healthReasons.create('nobody-told', { server: writes.master, seconds: silent })]
      : []),
    ...(servers.length > 1 && !formed ? [healthReasons.create('not-formed', { doing })] : []),
    ...servers.flatMap(({ server, status }) =>
      status.code === 'ok' ? [] : [healthReasons.create('not-ok', { server, status })],
    ),
  ]
  const exit = !writes.ok ? 2 : seen.length > 1 ? 1 : 0
  return {
    state: writes.known ? CLUSTER_HEALTH_STATES[exit] : 'not known',
    exit,
    writesTaken: writes.known ? writes.ok : null,
    master: writes.master ?? null,
    reasons: seen.map(healthReasons.toMessage),
    ageSeconds: Math.round(ageMs / 100) / 10,
  }
}

function writesOf(look: Look, now: number): Writes {
  const { servers, reports, self, formed } = look
  const masters = servers.flatMap(({ server, role }): Writes[] => {
    // Until the cluster is formed every server is a master of its own; agents write to this one.
    const redis = role === 'master' && (formed || server === self) ? reports.get(server)?.redis : undefined
    if (!redis || redis.loading) return []
    return [{ ...writesAt(look, server, redis, now, { server }), known: true, master: server }]
  })
  return masters.find(({ ok }) => ok) ?? masters[0] ?? nobody(look)
}

function nobody({ reports, servers }: Look): Writes {
  const known = servers.every(({ server }) => reports.has(server))
  return { ok: false, known, why: healthReasons.create(known ? 'no-master' : 'no-master-seen') }
}
