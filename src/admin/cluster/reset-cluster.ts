import {
  collectMemberReports,
  findHighestEpoch,
  findSentinelMaster,
  listMasters,
  listRemovedServers,
} from '../../cluster/control/decide/cluster-facts.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../protocol/cluster/local-api.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'
import { pollCluster, pollClusterFor } from '../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { emitFinalSteps } from '../core/progress.ts'

interface ResetDeps extends AdminCommandDeps {
  renewSentinel(master: string, epoch: number): Promise<void>
}

/** How long a restarted Sentinel may take to discover the others. */
const SENTINEL_DISCOVERY_TIMEOUT_MS = 15_000

/**
 * Runs `reset-cluster`: rebuilds each Sentinel's state from the configured server list, one server at a time.
 * Data is never touched. The servers fix other problems (a second master, a stale list) on their own; this
 * command only reports them.
 * @param confirmed if false, only prints the plan
 */
export async function resetClusterSentinels(
  deps: ResetDeps,
  confirmed: boolean,
  emit: EmitProgress,
): Promise<number> {
  const { desired } = deps.state
  if (!desired?.formed) return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('no-cluster'))
  const members = collectMemberReports(await pollCluster(deps))
  const masters = listMasters(members)
  const sentinelMaster = findSentinelMaster(members)?.ip
  const master = masters.length === 1 ? masters[0] : masters.find((ip) => ip === sentinelMaster)
  for (const ip of desired.order)
    for (const finding of diagnoseServer(ip, members.get(ip), desired.order, master)) emit(finding)
  if (master === undefined) {
    if (masters.length > 1) emit(progressSteps.create('several-masters', { servers: masters }))
    else emit(progressSteps.create('leaderless'))
    return EXIT_STATUS.negative
  }
  const epoch = findHighestEpoch(members) + 1
  const present = desired.order.filter((ip) => members.has(ip))
  emit(progressSteps.create('master-stays', { server: master }))
  emit(progressSteps.create('renewing', { servers: present, planned: !confirmed, epoch }))
  if (!confirmed) return EXIT_NEEDS_CONFIRMATION
  for (const ip of present) {
    if (ip === deps.self) await deps.renewSentinel(master, epoch)
    else await deps.peers!.restartSentinel(ip, master, epoch)
    let hasDiscoveredPeers = false
    for await (const poll of pollClusterFor(deps, SENTINEL_DISCOVERY_TIMEOUT_MS)) {
      const sentinel = collectMemberReports(poll).get(ip)?.sentinel
      hasDiscoveredPeers = sentinel?.master === master && sentinel.others === desired.order.length - 1
      if (hasDiscoveredPeers) break
    }
    if (!hasDiscoveredPeers) {
      const seconds = SENTINEL_DISCOVERY_TIMEOUT_MS / 1000
      emit(progressSteps.create('others-not-known', { server: ip, seconds }))
      return EXIT_STATUS.indeterminate
    }
    emit(progressSteps.create('renewed', { server: ip, master }))
  }
  emit(progressSteps.create('reset'))
  return EXIT_STATUS.success
}

function diagnoseServer(
  server: string,
  report: ServerReport | undefined,
  order: readonly string[],
  master: string | undefined,
): ProgressStep[] {
  if (!report) return [progressSteps.create('left-out', { server })]
  const findings: ProgressStep[] = []
  const { redis, sentinel, redisProblem, sentinelProblem } = report
  const buildFailureStep = (code: 'redis' | 'sentinel', problem: string | undefined) =>
    problem === undefined
      ? progressSteps.create(`${code}-stopped`, { server })
      : progressSteps.create(`${code}-ill`, { server, problem })
  if (!redis) findings.push(buildFailureStep('redis', redisProblem))
  if (!sentinel) findings.push(buildFailureStep('sentinel', sentinelProblem))
  const unknownPeers = listRemovedServers(sentinel, order)
  if (unknownPeers.length > 0)
    findings.push(progressSteps.create('knows-strangers', { server, strangers: unknownPeers }))
  if (sentinel && master !== undefined && sentinel.master !== master)
    findings.push(progressSteps.create('watches-another', { server, watches: sentinel.master }))
  if (sentinel && !sentinel.quorum) findings.push(progressSteps.create('sentinel-alone', { server }))
  if (redis?.role === 'master' && master !== undefined && server !== master)
    findings.push(progressSteps.create('rival-master', { server }))
  return findings
}
