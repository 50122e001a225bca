import { errorMessage } from '../../base/platform/log.ts'
import { collectMemberReports } from '../../cluster/control/decide/cluster-facts.ts'
import { findRepairSource } from '../../cluster/control/decide/damaged-data.ts'
import { formatDeniedFile } from '../../protocol/cluster/data-version.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../protocol/cluster/local-api.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'
import { pollCluster } from '../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { emitFinalSteps } from '../core/progress.ts'

interface RepairDeps extends AdminCommandDeps {
  /** @returns the path of the original data, if any was replaced */
  acceptDataLoss(): Promise<string | undefined>
}

/**
 * Runs `repair data`: each server whose damaged data no other can replace keeps what precedes the damage. The
 * election then picks the newest of what is left, so the command needs neither a master nor a Redis.
 * @param confirmed if false, only prints the plan
 */
export async function repairDamagedData(
  deps: RepairDeps,
  confirmed: boolean,
  emit: EmitProgress,
): Promise<number> {
  const { desired } = deps.state
  const poll = await pollCluster(deps)
  const members = desired?.formed ? collectMemberReports(poll) : new Map([[deps.self, poll.mine]])
  const locked = [...members].flatMap(([server, { denied }]) => (denied ? { server, denied } : []))
  for (const { server, denied } of locked)
    emit(progressSteps.create('repair-denied', { server, problem: formatDeniedFile(denied) }))
  // Such a server may have all that the damaged ones lack.
  if (locked.length > 0)
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('repair-needs-permission'))
  const stuck: string[] = []
  for (const [server, report] of members) {
    if (!report.owed && (report.redis || !report.damage)) continue
    const source = findRepairSource(report, members)
    if (source === undefined) stuck.push(server)
    else emit(progressSteps.create('repairs-itself', { server, source }))
  }
  if (stuck.length === 0)
    return emitFinalSteps(emit, EXIT_STATUS.success, progressSteps.create('nothing-to-repair'))

  const servers = desired?.formed ? desired.order : [deps.self]
  for (const server of servers) emit(describeCopy(server, members.get(server)))
  const newest = Math.max(...[...members.values()].map((report) => findIntactTime(report) ?? 0))
  const absent = servers.filter((server) => !members.has(server))
  // Empty servers elect no master without the third (decide/election.ts).
  if (newest === 0 && absent.length > 0)
    return emitFinalSteps(
      emit,
      EXIT_STATUS.negative,
      progressSteps.create('repair-needs-all', { servers: absent }),
    )
  const ageSeconds = Math.max(0, Math.round((Date.now() - newest) / 1000))
  emit(
    progressSteps.create('repair-plan', { servers: stuck, ...(newest > 0 && { until: newest, ageSeconds }) }),
  )
  if (!confirmed) return EXIT_NEEDS_CONFIRMATION

  // Concurrently, so that no election ends before the server with the most data takes part.
  const results = await Promise.allSettled(
    stuck.map((ip) => (ip === deps.self ? deps.acceptDataLoss() : deps.peers!.acceptDataLoss(ip))),
  )
  results.forEach((result, i) => {
    const server = stuck[i]!
    if (result.status === 'rejected')
      emit(progressSteps.create('not-repaired', { server, problem: errorMessage(result.reason) }))
    else emit(progressSteps.create('repaired', { server, ...(result.value && { archive: result.value }) }))
  })
  const isDone = results.every(({ status }) => status === 'fulfilled')
  return isDone ? EXIT_STATUS.success : EXIT_STATUS.indeterminate
}

/** Returns the time up to which a server's data is intact, in epoch milliseconds, if it has any. */
const findIntactTime = ({ redis, damage, owed }: ServerReport) =>
  (damage ? damage.intactUntil : Math.max(redis?.markerTime ?? 0, owed?.intactUntil ?? 0)) || undefined

function describeCopy(server: string, report: ServerReport | undefined): ProgressStep {
  const damage = report?.redis ? undefined : report?.damage
  if (!report || (!damage && (!report.redis || report.redis.loading)))
    return progressSteps.create('copy-unknown', { server })
  const until = findIntactTime(report)
  return progressSteps.create('copy-state', {
    server,
    ...(damage && { file: damage.file }),
    ...(until && { until }),
  })
}
