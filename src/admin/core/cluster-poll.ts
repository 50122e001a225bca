import type { ClusterController } from '../../cluster/control/controller.ts'
import { collectReports, findMasterReport, quorumSize } from '../../cluster/control/decide/cluster-facts.ts'
import type { PeerPollResult, ServerReport } from '../../protocol/cluster/server-report.ts'

/** One poll of the cluster: the local report, each peer's probe result, and all reports received. */
export interface ClusterPollResult {
  readonly mine: ServerReport
  readonly peers: Map<string, PeerPollResult>
  readonly reports: ServerReport[]
}

type PollDeps = { readonly controller: ClusterController }

const POLL_INTERVAL_MS = 150
/** Outlasts a peer's timeout, so that a request which is sent after a stall can be answered. */
const LATE_MASTER_WAIT_MS = 2000
/** Time for a stalled master to recover or be replaced, on overloaded servers. */
const FAILOVER_WAIT_MS = 15_000

export async function pollCluster({ controller }: PollDeps): Promise<ClusterPollResult> {
  const [localReport, peers] = await Promise.all([controller.report(), controller.pollPeers()])
  return { mine: localReport, peers, reports: [...collectReports({ mine: localReport, peers }).values()] }
}

/** Polls the cluster at least once, and then for as long as `shouldContinue` returns true. */
export async function* pollClusterWhile(
  deps: PollDeps,
  shouldContinue: () => boolean,
): AsyncGenerator<ClusterPollResult, void> {
  do {
    yield await pollCluster(deps)
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS))
  } while (shouldContinue())
}

/** Polls the cluster at least once, and then until `ms` milliseconds have passed. */
export const pollClusterFor = (deps: PollDeps, ms: number) => pollClusterWhile(deps, createDeadlineCheck(ms))

/** Returns a function that is true until `ms` milliseconds have passed. */
export function createDeadlineCheck(ms: number): () => boolean {
  const deadlineMs = performance.now() + ms
  return () => performance.now() < deadlineMs
}

/** Finds the server that accepts writes: the master, or this server if HA is off. */
export const findWritableServer = ({
  mine: localReport,
  reports,
}: ClusterPollResult): ServerReport | undefined =>
  localReport.desired?.formed ? findMasterReport(reports) : localReport

/** The local Redis is linked to a master, or is late itself. */
const mayHaveLateMaster = ({ mine }: ClusterPollResult): boolean =>
  mine.redis?.linkUp === true || mine.redisProblem !== undefined

const canElectMaster = ({ mine: { desired }, reports }: ClusterPollResult): boolean =>
  desired?.formed === true && reports.length >= quorumSize(desired.order.length)

/** Polls until a poll shows the master, `isMasterExpected` turns false, or `ms` milliseconds have passed. */
async function pollWhileMasterExpected(
  deps: PollDeps,
  ms: number,
  isMasterExpected: (poll: ClusterPollResult) => boolean,
): Promise<ClusterPollResult> {
  const isInconclusive = (poll: ClusterPollResult) =>
    !findWritableServer(poll)?.redis && isMasterExpected(poll)
  let poll = await pollCluster(deps)
  if (isInconclusive(poll)) for await (poll of pollClusterFor(deps, ms)) if (!isInconclusive(poll)) break
  return poll
}

/**
 * Polls the cluster for a command that needs the master. One late report must not pass for a cluster without
 * a master, so it polls again briefly.
 */
export const pollForMaster = (deps: PollDeps): Promise<ClusterPollResult> =>
  pollWhileMasterExpected(deps, LATE_MASTER_WAIT_MS, mayHaveLateMaster)

/** Like `pollForMaster`, for a command that takes long anyway. It also waits out a stall or a failover. */
export const pollThroughFailover = (deps: PollDeps): Promise<ClusterPollResult> =>
  pollWhileMasterExpected(deps, FAILOVER_WAIT_MS, (poll) => mayHaveLateMaster(poll) || canElectMaster(poll))
