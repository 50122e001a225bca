import type { ClusterController } from '../../cluster/control/controller.ts'
import {
  collectMemberReports,
  collectReports,
  findSentinelMaster,
  getMasterClockTime,
} from '../../cluster/control/decide/cluster-facts.ts'
import type { ControlDecisionInput } from '../../cluster/control/decide/types.ts'
import { buildServerStatusRows } from '../../cluster/control/observe/server-status-table.ts'
import type { ControlLoopObserver } from '../../cluster/health/loop-observer.ts'
import type { HealthSnapshot } from '../../cluster/health/types.ts'
import type { ConnectionLimiter } from '../../cluster/ratelimit/connection-limiter.ts'

/** Builds the input of the health endpoints and `netq config ts check` from the control loop's last round. */
export function buildHealthSnapshot(
  observer: Pick<ControlLoopObserver<ControlDecisionInput>, 'last' | 'rounds' | 'roundAgeMs' | 'gapMs'>,
  { activity }: Pick<ClusterController, 'activity'>,
  connections: ConnectionLimiter['stats'],
): HealthSnapshot {
  const { last, rounds, roundAgeMs, gapMs } = observer
  const now = Date.now()
  const loop = { now, rounds, roundAgeMs, ...(gapMs === undefined ? {} : { gapMs }), connections }
  if (!last) return loop
  const { mine, peers, self } = last.view
  const { ageMs } = last
  const policed = mine.policed ? { policed: mine.policed } : {}
  const sentinelMaster = mine.desired && findSentinelMaster(collectMemberReports(last.view))?.ip
  const servers = buildServerStatusRows({ mine, peers, roles: new Map() })
  const reports = collectReports({ mine, peers })
  const formed = mine.desired?.formed === true
  const master = formed ? servers.find(({ role }) => role === 'master')?.server : undefined
  const heartbeatClock = getMasterClockTime(mine, reports.get(master ?? '')) + ageMs
  const observation = { ageMs, self, mine, reports, formed, activity, servers, sentinelMaster }
  return { ...loop, ...policed, now: heartbeatClock, observation }
}
