import type { ServerReport } from '../../../model/cluster/report.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../model/messages/progress.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../../model/protocol/local-api.ts'
import {
  collectMemberReports,
  findHighestEpoch,
  findSentinelMaster,
  listMasters,
} from '../../control/decide/cluster-facts.ts'
import type { CommandDeps } from '../core/deps.ts'
import { createDeadlineCheck, pollCluster, pollClusterWhile } from '../core/poll.ts'

interface Parts extends CommandDeps {
  renewSentinel(master: string, epoch: number): Promise<void>
}

/** How long a Sentinel that was restarted may take to know the others, in milliseconds. */
const KNOW_MS = 15_000

/**
 * `reset-cluster`: the Sentinels' state is made again from the operator's list, one server after the other;
 * data are never touched. Everything else that could be wrong (a second master, a stale list) the servers put
 * right by themselves, and what they are doing about it is told.
 * @param really false: only say what would be done
 * @returns the exit status of the command
 */
export async function resetCluster(parts: Parts, really: boolean, say: EmitProgress): Promise<number> {
  const { desired } = parts.state
  if (!desired?.formed) {
    say(progressSteps.create('no-cluster'))
    return EXIT.negative
  }
  const members = collectMemberReports(await pollCluster(parts))
  const masters = listMasters(members)
  const named = findSentinelMaster(members)?.ip
  const master =
    named !== undefined && masters.includes(named) ? named : masters.length === 1 ? masters[0] : undefined
  for (const ip of desired.order)
    for (const finding of findings(ip, members.get(ip), desired.order, master)) say(finding)
  if (master === undefined) {
    say(
      masters.length > 1
        ? progressSteps.create('several-masters', { servers: masters })
        : progressSteps.create('leaderless'),
    )
    return EXIT.negative
  }
  const epoch = findHighestEpoch(members) + 1
  const present = desired.order.filter((ip) => members.has(ip))
  say(progressSteps.create('master-stays', { server: master }))
  say(progressSteps.create('renewing', { servers: present, planned: !really, epoch }))
  if (!really) return EXIT_NEEDS_CONFIRMATION
  for (const ip of present) {
    if (ip === parts.self) await parts.renewSentinel(master, epoch)
    else await parts.peers!.restartSentinel(ip, master, epoch)
    let knows = false
    for await (const looked of pollClusterWhile(parts, createDeadlineCheck(KNOW_MS))) {
      const sentinel = collectMemberReports(looked).get(ip)?.sentinel
      knows = sentinel?.master === master && sentinel.others === desired.order.length - 1
      if (knows) break
    }
    if (!knows) {
      say(progressSteps.create('others-not-known', { server: ip, seconds: KNOW_MS / 1000 }))
      return EXIT.indeterminate
    }
    say(progressSteps.create('renewed', { server: ip, master }))
  }
  say(progressSteps.create('reset'))
  return EXIT.success
}

/** What is not as it should be on a server. */
function findings(
  server: string,
  report: ServerReport | undefined,
  order: readonly string[],
  master: string | undefined,
): ProgressStep[] {
  if (!report) return [progressSteps.create('left-out', { server })]
  const found: ProgressStep[] = []
  const { redis, sentinel, redisProblem, sentinelProblem } = report
  const ill = (code: 'redis' | 'sentinel', problem: string | undefined) =>
    problem === undefined
      ? progressSteps.create(`${code}-stopped`, { server })
      : progressSteps.create(`${code}-ill`, { server, problem })
  if (!redis) found.push(ill('redis', redisProblem))
  if (!sentinel) found.push(ill('sentinel', sentinelProblem))
  const strangers = sentinel?.knows.filter((known) => !order.includes(known)) ?? []
  if (strangers.length > 0) found.push(progressSteps.create('knows-strangers', { server, strangers }))
  if (sentinel && master !== undefined && sentinel.master !== master)
    found.push(progressSteps.create('watches-another', { server, watches: sentinel.master }))
  if (sentinel && !sentinel.quorum) found.push(progressSteps.create('sentinel-alone', { server }))
  if (redis?.role === 'master' && master !== undefined && server !== master)
    found.push(progressSteps.create('rival-master', { server }))
  return found
}
