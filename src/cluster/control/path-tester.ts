import type { Clock } from '../../base/platform/clock.ts'
import { PEER_PORT } from '../../protocol/cluster/peer.ts'
import type { PeerPollResult, ServerReport } from '../../protocol/cluster/server-report.ts'
import type { BlockedPath, PathProblem } from '../../protocol/values/blocked-paths.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../store/client/constants.ts'
import type { ControlEnvironment } from './environment.ts'

/** From start to start. A resting loop looks every 2 s, so this makes it 4 s. */
const TEST_INTERVAL_MS = 3800
const FAILING_TEST_INTERVAL_MS = 1000
/** A path is blocked after this many failures in a row, which a restart or a stall does not cause. */
const BLOCKED_AFTER_FAILURES = 3
const BLOCKED_AFTER_MS = 6000

interface PathState {
  /** Infinite while a test runs. */
  nextTestAt: number
  /** True if it was blocked while its server reported the process as running. Only a success ends that. */
  isConfirmed?: boolean
  failure?: { readonly since: number; readonly count: number; readonly problem: PathProblem } | undefined
}

interface PeerState {
  readonly hasReport: boolean
  readonly paths: Map<number, PathState>
}

/**
 * Keeps testing the paths from this server to each other member. A healthy cluster uses only some of them: no
 * data flows to a replica's Redis, or between the replicas, until a failover needs it.
 */
export class PathTester {
  private readonly probe: ControlEnvironment['probePath']
  private readonly clock: Clock
  private peers = new Map<string, PeerState>()

  constructor({ probePath, clock }: Pick<ControlEnvironment, 'probePath' | 'clock'>) {
    this.probe = probePath
    this.clock = clock
  }

  /** Starts the tests that are due. Called with each report of this server. */
  update(mine: ServerReport, polls: ReadonlyMap<string, PeerPollResult>): void {
    const previous = this.peers
    this.peers = new Map()
    for (const [ip, poll] of polls) {
      if (!mine.desired?.formed || !mine.desired.order.includes(ip)) continue
      const report = 'report' in poll ? poll.report : undefined
      const known = previous.get(ip)
      // What failed while a server was down says nothing about its paths.
      const hasReturned = report !== undefined && !known?.hasReport
      const paths = new Map([...(known?.paths ?? [])].filter(([, { isConfirmed }]) => isConfirmed))
      for (const port of listPortsToTest(report)) {
        const earlier = hasReturned ? paths.get(port) : known?.paths.get(port)
        const state = earlier ?? { nextTestAt: Number.NEGATIVE_INFINITY }
        state.isConfirmed ||= report !== undefined && this.isBlocked(state)
        paths.set(port, state)
      }
      this.peers.set(ip, { hasReport: report !== undefined, paths })
      for (const [port, state] of paths)
        if (this.clock.monotonicNow() >= state.nextTestAt)
          void this.test(ip, port, state, findKnownProblem(mine, report, ip, port))
    }
  }

  /** True from the first failure of a path, long before it counts as blocked. */
  get isFailing(): boolean {
    return this.peers.values().some(({ paths }) => paths.values().some(({ failure }) => failure))
  }

  get blockedPaths(): BlockedPath[] {
    return [...this.peers].flatMap(([server, { paths }]) =>
      [...paths]
        .filter(([, state]) => this.isBlocked(state))
        .map(([port, { failure }]) => ({ server, port, problem: failure!.problem }))
        .sort((a, b) => a.port - b.port),
    )
  }

  private isBlocked({ failure }: PathState): boolean {
    if (!failure || failure.count < BLOCKED_AFTER_FAILURES) return false
    return this.clock.monotonicNow() - failure.since >= BLOCKED_AFTER_MS
  }

  private async test(ip: string, port: number, state: PathState, known?: PathProblem): Promise<void> {
    const startedAt = this.clock.monotonicNow()
    state.nextTestAt = Number.POSITIVE_INFINITY
    const problem = (await this.probe(ip, port)) ?? known
    const { since = startedAt, count = 0 } = state.failure ?? {}
    const hasFailed = problem !== undefined
    state.failure = hasFailed ? { since, count: count + 1, problem } : undefined
    state.isConfirmed = hasFailed && state.isConfirmed === true
    state.nextTestAt = hasFailed
      ? this.clock.monotonicNow() + FAILING_TEST_INTERVAL_MS
      : startedAt + TEST_INTERVAL_MS
  }
}

/** Omits the ports of a process that is down, which the server's status shows. */
function listPortsToTest(peer: ServerReport | undefined): number[] {
  if (!peer) return [REDIS_PORT, PEER_PORT]
  const { redis, sentinel } = peer
  return [...(redis && !redis.loading ? [REDIS_PORT] : []), PEER_PORT, ...(sentinel ? [SENTINEL_PORT] : [])]
}

/** The polls and the local Sentinel also test passwords and certificates, which a probe does not use. */
function findKnownProblem(
  { sentinel }: ServerReport,
  peer: ServerReport | undefined,
  ip: string,
  port: number,
): PathProblem | undefined {
  if (port === PEER_PORT) return peer ? undefined : 'no-connection'
  // A replica that cannot write to its disk answers Sentinel's pings with an error.
  if (port !== SENTINEL_PORT && peer?.redis?.role === 'replica' && !peer.redis.diskOk) return undefined
  const isDown = sentinel?.down?.some((member) => member.server === ip && member.port === port)
  return isDown && !sentinel?.tilt ? 'sentinel' : undefined
}
