import type { Proposal, ServerReport } from '../../../model/cluster/report.ts'
import { type ControllerReason, controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { findMasterReport, type ReportsByAddress } from './cluster-facts.ts'
import type { ControlDecision, ControlView } from './types.ts'

/** A change goes on later, for this reason. */
export interface DeferredDecision {
  readonly wait: ControllerReason
}

/**
 * A backup that is staged and that nobody goes on with is dropped after this time, in milliseconds: cts-auth
 * may be restarting.
 */
const ORPHAN_TIMEOUT_MS = 5000

/**
 * A restore, as the master carries it out: the data are staged in the store by then, by the server where it
 * was asked for. Agents are held back, every server that follows puts what it holds aside, and then one call
 * swaps what is staged with what is there. Until that call everything is as it was; after it, every copy has
 * the new state in the order of replication.
 */
export function decideRestore(
  view: ControlView,
  members: ReportsByAddress,
  { id }: Proposal,
  name: string,
  refuse: (reason: ControllerReason) => ControlDecision,
): ControlDecision | DeferredDecision {
  const { staged } = view.mine.redis!
  if (staged?.id !== id || !staged.ready) {
    // The others' reports are read beside this server's own: they may say already that it is to be restored,
    // when this one was read before all of it was there (seen on a busy machine). The next look is later than
    // both.
    if (!view.unstagedMs) return { wait: controllerReasons.create('looking-at-staged', { name }) }
    return refuse(controllerReasons.create('staged-lost'))
  }
  if (!staged.fenced)
    return { action: { do: 'fence', id }, reason: controllerReasons.create('fencing', { name }) }
  const present = [...members.values()].filter(({ ip, redis }) => ip === view.self || redis?.linkUp)
  const failed = present.find(({ aside }) => aside?.id === id && aside.problem !== undefined)
  if (failed) {
    return refuse(
      controllerReasons.create('aside-failed', { server: failed.ip, problem: failed.aside!.problem! }),
    )
  }
  const busy = present.filter(({ aside }) => aside?.id !== id || !aside.done).map(({ ip }) => ip)
  if (busy.length > 0) return { wait: controllerReasons.create('waiting-for-aside', { servers: busy }) }
  return { action: { do: 'restore', id, name }, reason: controllerReasons.create('swapping', { name }) }
}

/**
 * The same on a single server, which is asked for it here; `why` is what it says where nothing is to be
 * restored.
 */
export function decideStandaloneRestore(view: ControlView, idleReason: ControllerReason): ControlDecision {
  const { mine, self } = view
  const heartbeat: ControlDecision = {
    action: { do: 'mark', roles: { [self]: 'master' } },
    reason: idleReason,
  }
  const members = new Map([[self, mine]])
  const first = decideSafetyCopy(view) ?? decideDropStaged(view, members)
  if (first) return first
  const { proposal } = mine
  if (proposal?.restore === undefined) return heartbeat
  if (proposal.id === mine.redis!.restored?.id || proposal.id === mine.refusal?.id) return heartbeat
  const refuse = createRejecter(proposal)
  if (proposal.cancelled !== undefined)
    return refuse(controllerReasons.create('taken-back', { server: proposal.cancelled }))
  const next = decideRestore(view, members, proposal, proposal.restore, refuse)
  return 'action' in next ? next : { ...heartbeat, reason: next.wait }
}

/** Ends a change that is not made. */
export const createRejecter =
  ({ id }: Proposal) =>
  (reason: ControllerReason): ControlDecision => ({ action: { do: 'refuse', id, reason }, reason })

/**
 * What this server holds is put aside as soon as agents wait for that: nothing is acknowledged that is not in
 * it.
 */
export function decideSafetyCopy({ mine }: ControlView): ControlDecision | undefined {
  const staged = mine.redis?.staged
  if (!staged?.fenced || mine.aside?.id === staged.id) return undefined
  return {
    action: { do: 'put-aside', id: staged.id },
    reason: controllerReasons.create('putting-aside'),
  }
}

/** Who staged it has died, or it was refused: all is as before, and agents go on. */
export function decideDropStaged(
  { mine, stagedOrphanMs = 0 }: ControlView,
  members: ReportsByAddress,
): ControlDecision | undefined {
  const id = mine.redis?.staged?.id
  if (id === undefined) return undefined
  const refused = [...members.values()].some(({ refusal }) => refusal?.id === id)
  if (!refused && stagedOrphanMs < ORPHAN_TIMEOUT_MS) return undefined
  return { action: { do: 'drop-restore', id }, reason: controllerReasons.create('dropping-staged') }
}

/**
 * Whether the backup of this proposal is in the store, and would be in that of the next master too. A replica
 * counts only with its link up: the master of before has it in its file when it comes back, and drops it for
 * what its successor holds (seen after Redis had died within the swap).
 */
export function isRestored(id: string, reports: readonly ServerReport[], formed: boolean): boolean {
  const restoredOn = reports.filter(({ redis }) => redis?.restored?.id === id)
  if (!formed) return restoredOn.length > 0
  const master = findMasterReport(reports)
  return master !== undefined && restoredOn.includes(master) && restoredOn.some(({ redis }) => redis!.linkUp)
}
