import type { Proposal, ServerReport } from '../../../model/cluster/report.ts'
import type { ControllerReason } from '../../../model/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../model/messages/progress.ts'
import { findMasterReport, getPendingServerList } from '../../control/decide/cluster-facts.ts'
import {
  buildConvergedStep,
  findConvergenceGap,
  isAwaitingServerList,
  listAbsentServers,
} from '../core/convergence.ts'
import type { ClientConnectedCheck, CommandDeps } from '../core/deps.ts'
import { type ClusterPoll, createDeadlineCheck, pollCluster, pollClusterWhile } from '../core/poll.ts'
import { awaitChangeOutcome, ProgressReporter } from '../core/progress.ts'
import { dryRunServerList } from './dry-run.ts'
import { type ProposalRequest, proposeChange } from './propose.ts'

/** How long this server may take to leave, in milliseconds: its Redis and its Sentinel have to end. */
const PATIENCE_MS = 10_000

/**
 * Waits while this server has still to leave a cluster that has ended, or goes on without it, by the word of
 * another server. A list that is typed meanwhile is for the time after that: it was taken for the list that
 * is there already, and forgotten with it. Throws Declined where it takes too long.
 */
export async function waitForPendingLeave(parts: CommandDeps): Promise<void> {
  const { self, controller, state } = parts
  if (!state.desired?.formed) return
  for await (const { peers } of pollClusterWhile(parts, createDeadlineCheck(PATIENCE_MS))) {
    const isOut = [...peers.values()].some(
      ({ newer }) => newer !== undefined && (newer.order.length === 1 || !newer.order.includes(self)),
    )
    if (!isOut || !state.desired?.formed) return
    controller.wakeUp()
  }
  throw new ApiError(apiErrors.create('still-leaving'))
}

/** How long nothing new may be told until the command ends; the servers go on by themselves. Milliseconds. */
const FOLLOW_MS = 60_000
/** How long a server that cannot be reached is waited for, in milliseconds. */
const ABSENT_MS = 5000
/**
 * How long nobody must have seen that a new server was told, in milliseconds: the master may have looked just
 * before.
 */
const UNTOLD_MS = 1500

/** What became of an operator's list. */
export type ServerListChange =
  /** `self` is the one of the list that is this server. */
  | { readonly kind: 'formation'; readonly order: readonly string[]; readonly self: string }
  | { readonly kind: 'same'; readonly order: readonly string[] }
  | { readonly kind: 'plan'; readonly order: readonly string[] }
  | { readonly kind: 'change'; readonly request: ProposalRequest; readonly from: readonly string[] }

/**
 * Tells the operator what is done and how it goes on, each step once, and ends when there is nothing more to
 * do on this server. @returns the exit status of the command
 */
export async function applyServerList(
  parts: CommandDeps,
  taken: ServerListChange,
  tell: EmitProgress,
  stays: ClientConnectedCheck,
): Promise<number> {
  const telling = new ProgressReporter(tell)
  const { emit } = telling
  if (taken.kind === 'formation') return followFormation(parts, taken.order, telling)
  const { reports, peers } = await pollCluster(parts)
  const master = findMasterReport(reports)?.ip
  if (taken.kind === 'same') {
    emit(
      progressSteps.create('list-kept', { order: taken.order, ...(master === undefined ? {} : { master }) }),
    )
    return sayNotBelieved(peers, emit) ? EXIT.negative : EXIT.success
  }
  if (taken.kind === 'plan') {
    for (const step of planOf(parts.state.desired?.order, taken.order, reports)) emit(step)
    const able = await dryRunServerList(parts, taken.order, emit)
    emit(progressSteps.create('dry-run'))
    return able ? EXIT.success : EXIT.negative
  }
  const proposed = await proposeChange(parts, taken.request, stays)
  if ('blocker' in proposed) {
    emit(progressSteps.create('refused', { why: proposed.blocker }))
    return EXIT.negative
  }
  for (const step of planOf(taken.from, taken.request.order, proposed.reports)) emit(step)
  return followChange(parts, proposed.proposal, telling)
}

/** What a list would change. */
function planOf(
  from: readonly string[] | undefined,
  to: readonly string[],
  reports: readonly ServerReport[],
): ProgressStep[] {
  const [first = '', ...others] = to
  if (!from) return [progressSteps.create('ha-to-be-on', { master: first, replicas: others })]
  const plan: ProgressStep[] = []
  const master = findMasterReport(reports)?.ip
  const added = to.find((ip) => !from.includes(ip))
  const removed = from.find((ip) => !to.includes(ip))
  if (master !== first) {
    const lag = reports.find((r) => r.ip === master)?.redis?.replicas.find((r) => r.ip === first)?.lag
    plan.push(
      progressSteps.create('master-to-be', {
        ...(master === undefined ? {} : { from: master }),
        to: first,
        ...(lag === undefined || lag < 2 ? {} : { lagSeconds: lag }),
      }),
    )
  }
  if (added !== undefined && removed !== undefined)
    plan.push(progressSteps.create('takes-place', { server: added, of: removed }))
  const holds = reports.find((r) => r.ip === added)?.redis?.applied ?? 0
  if (added !== undefined && holds > 0) plan.push(progressSteps.create('keeps-data', { server: added }))
  return plan.length > 0 ? plan : [progressSteps.create('order-only', { master: first })]
}

async function followChange(
  parts: CommandDeps,
  proposal: Proposal,
  telling: ProgressReporter,
): Promise<number> {
  const { controller, state } = parts
  const { order } = proposal
  const { emit } = telling
  const newcomer = order.find((ip) => !state.desired?.order.includes(ip))
  let absentSince = new Map<string, number>()
  let lack: ControllerReason | undefined
  let untold: number | undefined
  const exit = await awaitChangeOutcome({
    controller,
    proposalId: proposal.id,
    progress: telling,
    shouldContinue: () => telling.msSinceLastStep < FOLLOW_MS,
    onPoll(looked, made) {
      const { reports } = looked
      const now = performance.now()
      if (!state.desired?.formed) {
        emit(progressSteps.create('change-lost'))
        return EXIT.negative
      }
      if (made) {
        const absent = listAbsentServers(order, reports)
        // One report that is late makes no server absent, however long ago the change was made.
        absentSince = new Map(absent.map((ip) => [ip, absentSince.get(ip) ?? now]))
        lack = findConvergenceGap(reports, order, absent)
        if ([...absentSince.values()].every((since) => now - since > ABSENT_MS) && !lack) {
          emit(buildConvergedStep(reports, order, absent))
          return EXIT.success
        }
      }
      const missing = lack
      if (missing)
        telling.remindIfQuiet((so) =>
          progressSteps.create('doing', { server: parts.self, reason: missing, ...so }),
        )
      const waits = !made && newcomer !== undefined && isAwaitingServerList(newcomer, order, looked)
      untold = waits ? (untold ?? now) : undefined
      if (untold !== undefined && newcomer !== undefined && now - untold > UNTOLD_MS) {
        emit(progressSteps.create('run-there', { server: newcomer, order }))
        emit(progressSteps.create('made-later'))
        return EXIT.success
      }
      if (!made && !waits) telling.reportMasterActivity(reports)
      return undefined
    },
  })
  if (exit !== undefined) return exit
  emit(progressSteps.create('incomplete', { reason: lack ?? controller.activity }))
  emit(progressSteps.create('goes-on-or-back'))
  return EXIT.indeterminate
}

async function followFormation(
  parts: CommandDeps,
  order: readonly string[],
  telling: ProgressReporter,
): Promise<number> {
  const { self, controller } = parts
  const { emit } = telling
  const isEarly = createDeadlineCheck(ABSENT_MS)
  const exit = await awaitChangeOutcome({
    controller,
    progress: telling,
    shouldContinue: () => telling.msSinceLastStep < FOLLOW_MS,
    onPoll(looked) {
      // A server that is late may well have the list: the operator would be sent there for nothing.
      const ended = isEarly() && isOneLate(looked) ? undefined : tellFormation(parts, order, looked, emit)
      if (ended === undefined)
        telling.remindIfQuiet((so) =>
          progressSteps.create('doing', { server: self, reason: controller.activity, ...so }),
        )
      return ended
    },
  })
  if (exit !== undefined) return exit
  const { reports } = await pollCluster(parts)
  const lack = parts.state.desired?.formed ? findConvergenceGap(reports, order) : undefined
  emit(progressSteps.create('cluster-incomplete', { reason: lack ?? controller.activity }))
  emit(progressSteps.create('goes-on'))
  return EXIT.indeterminate
}

const isOneLate = ({ peers }: ClusterPoll) =>
  [...peers.values()].some((seen) => 'unreachable' in seen && seen.unreachable.code === 'no-answer')

/** @returns the exit status of the command, if it ends here */
function tellFormation(
  { self, state }: CommandDeps,
  order: readonly string[],
  looked: ClusterPoll,
  say: EmitProgress,
): number | undefined {
  const { mine, reports } = looked
  const missing = order.filter(
    (ip) =>
      ip !== self &&
      !reports.some((r) => r.ip === ip && getPendingServerList(r, state.left)?.join() === order.join()),
  )
  const replacing = reports.some((r) => r.desired?.formed && r.proposal?.order.join() === order.join())
  if (replacing && !state.desired?.formed) say(progressSteps.create('cluster-told'))
  else if (missing.length > 0 && !state.desired?.formed) return tellMissing(order, missing, looked, say)
  if (!findConvergenceGap(reports, order) && mine.desired?.formed) {
    const master = findMasterReport(reports)?.ip ?? ''
    say(progressSteps.create('ha-on', { master, replicas: order.filter((ip) => ip !== master) }))
    return EXIT.success
  }
  const first = reports.find((r) => r.ip === order[0])?.doing
  if (first?.code === 'data-elsewhere') {
    say(progressSteps.create('unformable', { reason: first }))
    return EXIT.negative
  }
  if (!replacing) say(progressSteps.create('forming', { servers: order.length }))
  for (const { ip, redis, desired } of reports) {
    if (desired?.formed && redis?.linkUp && redis.follows !== undefined)
      say(progressSteps.create('follows', { server: ip, master: redis.follows }))
    if (redis?.syncing !== undefined) say(progressSteps.create('copies', { server: ip }))
  }
  return undefined
}

/** What is left to do where not all servers were told of the list. @returns the exit status of the command */
function tellMissing(
  order: readonly string[],
  missing: readonly string[],
  { peers, reports }: ClusterPoll,
  say: EmitProgress,
): number {
  say(progressSteps.create('configured', { told: order.length - missing.length, servers: order.length }))
  const other = reports.find((r) => r.desired && r.desired.order.join() !== order.join())
  if (other) {
    const { formed, order: theirs } = other.desired!
    say(
      progressSteps.create(formed ? 'in-another-cluster' : 'other-list', { server: other.ip, order: theirs }),
    )
    return formed ? EXIT.success : EXIT.negative
  }
  if (sayNotBelieved(peers, say)) return EXIT.negative
  say(progressSteps.create('run-on-others', { servers: missing }))
  return EXIT.success
}

/**
 * Says what servers do not believe each other by their certificates: this server one of them, or one of them
 * this server. @returns whether there are any
 */
function sayNotBelieved(peers: ClusterPoll['peers'], say: EmitProgress): boolean {
  let any = false
  for (const [server, seen] of peers) {
    if (!('unreachable' in seen) || seen.unreachable.code !== 'other-certificate') continue
    say(progressSteps.create('not-believed', { server, why: seen.unreachable }))
    any = true
  }
  return any
}
