import {
  ALERTS_DUTY,
  type DutyStatus,
  describeFailures,
  describeHandover,
  isUnreachable,
} from '../../protocol/alerts/duties.ts'
import { listEngineProblems } from '../../protocol/cluster/engine-mix.ts'
import {
  CLUSTER_HEALTH_STATES,
  type ClusterHealth,
  createUnknownHealth,
} from '../../protocol/cluster/health.ts'
import { listHiddenBlockedPaths } from '../../protocol/cluster/path-problems.ts'
import { type HealthReason, healthReasons } from '../../protocol/messages/health-reasons.ts'
import type { SecretOwner } from '../../protocol/messages/lost-secrets.ts'
import { evaluateProbe, getFreshObservation, type ProbeResult, probeMasterWritable } from './probes.ts'
import type { ClusterObservation, HealthSnapshot } from './types.ts'

interface WriteAvailability extends ProbeResult {
  /** False if an unreachable server or an unresponsive Redis might be accepting writes. */
  readonly known: boolean
  readonly master?: string
}

/**
 * Evaluates the whole cluster for `netq config ts check`, by the rules of the health probes and from the
 * control loop's last observation. An unknown state is not healthy.
 */
export function checkClusterHealth(snapshot: HealthSnapshot): ClusterHealth {
  const observation = getFreshObservation(snapshot)
  if (!observation)
    return createUnknownHealth(healthReasons.toMessage(evaluateProbe('health', snapshot).reason))
  const writes = checkWrites(observation, snapshot.now)
  const { servers, reports, formed, activity, ageMs } = observation
  const listDelays = (field: 'notifierSilentSeconds' | 'checksColdSeconds') =>
    [...reports].flatMap(([server, report]) => (report[field] ? { server, seconds: report[field] } : []))
  const { duties = [] } = observation.mine
  const deputy = duties.find(({ name, cause }) => name === ALERTS_DUTY && cause)?.server
  const describeSilentNotifier = (facts: { server: string; seconds: number }) => {
    if (facts.server !== writes.master) return healthReasons.create('replica-cannot-page', facts)
    const isReplaced = deputy !== undefined && !reports.get(deputy)?.notifierSilentSeconds
    return isReplaced
      ? healthReasons.create('master-cannot-page', { ...facts, by: deputy })
      : healthReasons.create('nobody-told', facts)
  }
  const allReasons = [
    writes.reason,
    ...(observation.mine.redis?.isDrill ? [healthReasons.create('holds-drill')] : []),
    ...[...reports].flatMap(([server, { migrationProblem: problem }]) =>
      problem === undefined ? [] : healthReasons.create('migration-failed', { server, problem }),
    ),
    ...listDelays('notifierSilentSeconds').map(describeSilentNotifier),
    ...(servers.length > 1 && !formed ? [healthReasons.create('not-formed', { doing: activity })] : []),
    ...(formed ? listEngineProblems(servers, reports) : []),
    ...servers.flatMap(({ server, status }) =>
      status.code === 'ok' ? [] : [healthReasons.create('not-ok', { server, status })],
    ),
    ...listHiddenBlockedPaths(servers),
  ]
  // A large network takes minutes to load after each restart, which is no fault.
  const notes = [
    ...listDelays('checksColdSeconds').map((facts) => healthReasons.create('replica-checks-cold', facts)),
  ]
  // Scripts restart a server once this check passes, and a receiver's outage is no reason to wait.
  const dutyNotes = listDutyNotes(duties, writes.master, snapshot.now).filter(
    ({ code }) => code !== 'alerts-handed-over' || !reports.get(writes.master ?? '')?.notifierSilentSeconds,
  )
  const exit = !writes.ok ? 2 : allReasons.length > 1 ? 1 : 0
  return {
    state: writes.known ? CLUSTER_HEALTH_STATES[exit] : 'not known',
    exit,
    writesTaken: writes.known ? writes.ok : null,
    master: writes.master ?? null,
    reasons: [...allReasons, ...dutyNotes, ...(formed ? notes : [])].map(healthReasons.toMessage),
    ageSeconds: Math.round(ageMs / 100) / 10,
  }
}

function checkWrites(observation: ClusterObservation, now: number): WriteAvailability {
  const { servers, reports, self, formed } = observation
  const masters = servers.flatMap(({ server, role }): WriteAvailability[] => {
    // Until the cluster is formed, every server is its own master, and only the local one counts.
    const redis = role === 'master' && (formed || server === self) ? reports.get(server)?.redis : undefined
    if (!redis || redis.loading) return []
    return [
      { ...probeMasterWritable(observation, server, redis, now, { server }), known: true, master: server },
    ]
  })
  return masters.find(({ ok }) => ok) ?? masters[0] ?? reportNoMaster(observation)
}

function reportNoMaster({ reports, servers }: ClusterObservation): WriteAvailability {
  // A Redis that missed a status check may still be the master: the delay can be in its cts-auth.
  const known = servers.every(({ server, role }) => {
    const report = reports.get(server)
    return report !== undefined && (report.redisProblem === undefined || role === 'replica')
  })
  return { ok: false, known, reason: healthReasons.create(known ? 'no-master' : 'no-master-seen') }
}

/** Lists the channels that no server reaches, and the duties that the master cannot do. */
function listDutyNotes(
  duties: readonly DutyStatus[],
  master: string | undefined,
  now: number,
): HealthReason[] {
  return duties.flatMap((duty): HealthReason[] => {
    const { name, server, cause, failures, failingSince } = duty
    if (name === ALERTS_DUTY)
      return cause
        ? [healthReasons.create('alerts-handed-over', { server, why: describeHandover(duty, master) })]
        : []
    if (isUnreachable(duty, now)) {
      const seconds = Math.round(Math.abs(now - failingSince!) / 1000)
      return [healthReasons.create('channel-unreachable', { name, seconds, problem: describeFailures(duty) })]
    }
    const failure = failures.find((one) => one.server === master)
    if (!failure || failingSince !== undefined) return []
    const facts = { name, problem: failure.problem, ...(cause && { server }) }
    return [healthReasons.create('channel-fails-on-master', facts)]
  })
}

/** Adds the secrets to enter again. They change no exit status, because a restart need not wait for them. */
export function addLostSecrets(health: ClusterHealth, lost: readonly SecretOwner[]): ClusterHealth {
  const notes = lost.map((owner) => {
    const stopsPaging = owner.kind === 'channel' || owner.kind === 'proxy'
    return healthReasons.create(stopsPaging ? 'channel-secret-lost' : 'secret-lost', owner)
  })
  return { ...health, reasons: [...health.reasons, ...notes.map(healthReasons.toMessage)] }
}
