import type { ClusterKeyReport, KeyIdentity } from '../../../protocol/cluster/cluster-key.ts'
import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../../protocol/messages/controller-reasons.ts'
import { collectMemberReports, getUnreachableReason, listRemovedServers } from './cluster-facts.ts'
import { isHealthy } from './rolling-restart.ts'
import type { ControlAction, ControlDecisionInput } from './types.ts'

const toReason = controllerReasons.create

/**
 * Time that a server leaves its former members after HA is turned off. They may be learning of that through
 * replication, which the rotation ends.
 */
const DEPARTURE_GRACE_MS = 3000

type Observations = Pick<ControlDecisionInput, 'mine' | 'peers'>

/** One step of a rotation. The `do` value prefixes the step's log line. */
export type KeyAction =
  /** Evicts the removed servers, which only the old key can do, and generates the next key. */
  | { readonly do: 'create-key'; readonly exposedTo: readonly string[] }
  | { readonly do: 'fetch-key'; readonly from: string }
  /** Gives the running Redis and Sentinel the credentials of the keyring. */
  | { readonly do: 'apply-key' }
  | { readonly do: 'use-key' }
  | { readonly do: 'drop-key' }

export interface KeyDecision {
  readonly action: KeyAction
  readonly reason: ControllerReason
}

/**
 * Decides this server's next step in rotating the cluster key. The first server of the list generates a key
 * when any member reports the current one as exposed or requested. Each member then fetches and accepts it,
 * uses it once all accept it, and drops the old key once all use the new one. So every member always accepts
 * the key that any other uses, and a rotation can stop at any point for any time.
 * @param main the action of this round. A rotation has the lowest priority, and never replaces that action.
 */
export function decideKeyStep(view: ControlDecisionInput, main: ControlAction): KeyDecision | undefined {
  const { mine, self } = view
  const key = mine.clusterKey
  if (main.do !== 'nothing' && main.do !== 'heartbeat') return undefined
  const { order, members } = collectOrderedMembers(view)
  // Catching up waits for nothing: a server restored with an old key is unhealthy until it has the new one.
  const ahead = members.find(({ clusterKey }) => isNewer(getNewestKey(clusterKey), getNewestKey(key)))
  if (ahead)
    return {
      action: { do: 'fetch-key', from: ahead.ip },
      reason: toReason('key-fetching', { server: ahead.ip }),
    }
  if (key.unapplied.length > 0) return { action: { do: 'apply-key' }, reason: toReason('key-applying') }
  const use: KeyDecision = { action: { do: 'use-key' }, reason: toReason('key-using') }
  if (key.next && members.some(({ clusterKey }) => clusterKey.id === key.next?.id)) return use
  if (findRotationBlocker(view) ?? findLaggingMember(members)) return undefined
  if (key.next) return use
  if (key.acceptsPrevious) return { action: { do: 'drop-key' }, reason: toReason('key-dropping') }
  const exposedTo = listExposures(members)
  const isDue = exposedTo.length > 0 || members.some(({ clusterKey }) => clusterKey.isRequested)
  if (!isDue || order[0] !== self || members.some(isRotating)) return undefined
  if (order.length === 1 && exposedTo.length > 0 && (view.standaloneMs ?? 0) < DEPARTURE_GRACE_MS)
    return undefined
  return { action: { do: 'create-key', exposedTo }, reason: toReason('key-creating', { exposedTo }) }
}

/** The state of the cluster's key, as far as the reachable members report it. */
export interface ClusterKeyStatus {
  /** `due`: the key is exposed or a rotation was requested, and the rotation has not started. */
  readonly state: 'current' | 'due' | 'rotating'
  /** The newest key in use. `at` is absent if the key was never rotated. */
  readonly key: Pick<ClusterKeyReport, 'id' | 'serial' | 'at'>
  /** The former members that may know a key that is still accepted. */
  readonly exposedTo: readonly string[]
  /** What the rotation waits for, if anything. */
  readonly waitsFor?: ControllerReason
}

export function evaluateClusterKey(seen: Observations): ClusterKeyStatus {
  const { members } = collectOrderedMembers(seen)
  const keys = members.map(({ clusterKey }) => clusterKey)
  const key = keys.toSorted((a, b) => (isNewer(a, b) ? -1 : 1))[0] ?? seen.mine.clusterKey
  const exposedTo = listExposures(members)
  const isDue = exposedTo.length > 0 || keys.some(({ isRequested }) => isRequested)
  const isUnfinished = members.some(isRotating) || keys.some(({ id }) => id !== key.id)
  if (!isDue && !isUnfinished) return { state: 'current', key, exposedTo }
  const failed = members.find(({ clusterKey }) => clusterKey.problem !== undefined)
  const waitsFor = failed
    ? toReason('key-step-failed', { server: failed.ip, problem: failed.clusterKey.problem! })
    : findRotationBlocker(seen)
  return { state: isUnfinished ? 'rotating' : 'due', key, exposedTo, ...(waitsFor ? { waitsFor } : {}) }
}

/** Returns the server list, and the reports of its members. */
export function collectOrderedMembers(seen: Observations): {
  order: readonly string[]
  members: ServerReport[]
} {
  const { mine } = seen
  const order = mine.desired?.formed ? mine.desired.order : [mine.ip]
  const reports = collectMemberReports(seen).set(mine.ip, mine)
  const members = order.flatMap((ip) => reports.get(ip) ?? [])
  return { order, members }
}

/** Returns why a rotation can neither start nor advance. */
function findRotationBlocker(seen: Observations): ControllerReason | undefined {
  const { mine, peers } = seen
  const { desired } = mine
  if (!desired?.formed)
    return mine.redis?.role === 'master' ? undefined : toReason('key-unhealthy', { server: mine.ip })
  const { order, generation } = desired
  const reports = collectMemberReports(seen)
  for (const server of order) {
    const report = reports.get(server)
    const polled = peers.get(server)
    if (!report && polled && 'report' in polled) return toReason('not-here-yet', { server })
    if (!report) return toReason('waiting-for-server', { server, why: getUnreachableReason(polled) })
    if (report.desired?.generation !== generation) return toReason('list-not-everywhere', { server })
  }
  for (const server of order) {
    const { sentinel, outdated } = reports.get(server)!
    // A Sentinel sends its password to every server that it tracks.
    const removedServers = listRemovedServers(sentinel, order)
    if (removedServers.length > 0) return toReason('key-removed-servers', { server, removedServers })
    // Until its restart, a Sentinel in TLS-only mode still trusts the certificate of a removed server.
    if (outdated?.includes('sentinel') || !isHealthy(reports, order, server))
      return toReason('key-unhealthy', { server })
  }
  return undefined
}

/** Finds a member that has not completed the step that another has. Steps run in lockstep. */
function findLaggingMember(members: readonly ServerReport[]): ServerReport | undefined {
  const keys = members.map(({ clusterKey }) => clusterKey)
  return members.find(
    ({ clusterKey: key }) =>
      key.unapplied.length > 0 ||
      keys.some((other) => isNewer(getNewestKey(other), getNewestKey(key)) || isNewer(other, key)),
  )
}

const getNewestKey = (key: ClusterKeyReport): KeyIdentity => key.next ?? key

/** Two keys have the same serial only after a keyring was lost. The ID then makes all servers pick one. */
const isNewer = (a: KeyIdentity, b: KeyIdentity) =>
  a.serial === b.serial ? a.id > b.id : a.serial > b.serial

const isRotating = ({ clusterKey }: ServerReport) =>
  clusterKey.next !== undefined || clusterKey.acceptsPrevious

const listExposures = (members: readonly ServerReport[]) => [
  ...new Set(members.flatMap(({ clusterKey }) => clusterKey.exposedTo)),
]
