import type { Proposal, ServerReport } from '../../../model/cluster/report.ts'
import { type ControllerReason, controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { masterOf, type Reports } from './cluster-facts.ts'
import type { Decision, View } from './types.ts'

/** A change goes on later, for this reason. */
export interface Wait {
  readonly wait: ControllerReason
}

/**
 * A backup that is staged and that nobody goes on with is dropped after this time, in milliseconds: cts-auth
 * may be restarting.
 */
const ORPHAN_MS = 5000

/**
 * A restore, as the master carries it out: the data are staged in the store by then, by the server where it
 * was asked for. Agents are held back, every server that follows puts what it holds aside, and then one call
 * swaps what is staged with what is there. Until that call everything is as it was; after it, every copy has
 * the new state in the order of replication.
 */
export function decideRestore(
  view: View,
  members: Reports,
  { id }: Proposal,
  name: string,
  refuse: (reason: ControllerReason) => Decision,
): Decision | Wait {
  const { staged } = view.mine.redis!
  if (staged?.id !== id || !staged.ready) {
    // The others' reports are read beside this server's own: they may say already that it is to be restored,
    // when this one was read before all of it was there (seen on a busy machine). The next look is later than
    // both.
    if (!view.unstagedMs) return { wait: controllerReasons.create('looking-at-staged', { name }) }
    return refuse(controllerReasons.create('staged-lost'))
  }
  if (!staged.fenced)
    return { action: { do: 'fence', id }, why: controllerReasons.create('fencing', { name }) }
  const present = [...members.values()].filter(({ ip, redis }) => ip === view.self || redis?.linkUp)
  const failed = present.find(({ aside }) => aside?.id === id && aside.problem !== undefined)
  if (failed) {
    return refuse(
      controllerReasons.create('aside-failed', { server: failed.ip, problem: failed.aside!.problem! }),
    )
  }
  const busy = present.filter(({ aside }) => aside?.id !== id || !aside.done).map(({ ip }) => ip)
  if (busy.length > 0) return { wait: controllerReasons.create('waiting-for-aside', { servers: busy }) }
  return { action: { do: 'restore', id, name }, why: controllerReasons.create('swapping', { name }) }
}

/**
 * The same on a single server, which is asked for it here; `why` is what it says where nothing is to be
 * restored.
 */
export function restoreAlone(view: View, why: ControllerReason): Decision {
  const { mine, self } = view
  const marks: Decision = { action: { do: 'mark', roles: { [self]: 'master' } }, why }
  const members = new Map([[self, mine]])
  const first = decidePutAside(view) ?? dropStaged(view, members)
  if (first) return first
  const { proposal } = mine
  if (proposal?.restore === undefined) return marks
  if (proposal.id === mine.redis!.restored?.id || proposal.id === mine.refusal?.id) return marks
  const refuse = refusing(proposal)
  if (proposal.cancelled !== undefined)
    return refuse(controllerReasons.create('taken-back', { server: proposal.cancelled }))
  const next = decideRestore(view, members, proposal, proposal.restore, refuse)
  return 'action' in next ? next : { ...marks, why: next.wait }
}

/** Ends a change that is not made. */
export const refusing =
  ({ id }: Proposal) =>
  (reason: ControllerReason): Decision => ({ action: { do: 'refuse', id, reason }, why: reason })

/**
 * What this server holds is put aside as soon as agents wait for that: nothing is acknowledged that is not in
 * it.
 */
export function decidePutAside({ mine }: View): Decision | undefined {
  const staged = mine.redis?.staged
  if (!staged?.fenced || mine.aside?.id === staged.id) return undefined
  return {
    action: { do: 'put-aside', id: staged.id },
    why: controllerReasons.create('putting-aside'),
  }
}

/** Who staged it has died, or it was refused: all is as before, and agents go on. */
export function dropStaged({ mine, stagedOrphanMs = 0 }: View, members: Reports): Decision | undefined {
  const id = mine.redis?.staged?.id
  if (id === undefined) return undefined
  const refused = [...members.values()].some(({ refusal }) => refusal?.id === id)
  if (!refused && stagedOrphanMs < ORPHAN_MS) return undefined
  return { action: { do: 'drop-restore', id }, why: controllerReasons.create('dropping-staged') }
}

/**
 * Whether the backup of this proposal is in the store, and would be in that of the next master too. A replica
 * counts only with its link up: the master of before has it in its file when it comes back, and drops it for
 * what its successor holds (seen after Redis had died within the swap).
 */
export function isRestored(id: string, reports: readonly ServerReport[], formed: boolean): boolean {
  const having = reports.filter(({ redis }) => redis?.restored?.id === id)
  if (!formed) return having.length > 0
  const master = masterOf(reports)
  return master !== undefined && having.includes(master) && having.some(({ redis }) => redis!.linkUp)
}
