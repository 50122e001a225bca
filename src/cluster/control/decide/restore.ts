import type { ClusterChangeProposal, ServerReport } from '../../../protocol/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../../protocol/messages/controller-reasons.ts'
import { findMasterReport, type ReportsByAddress, toDecision } from './cluster-facts.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

const toReason = controllerReasons.create

/** A change cannot proceed yet, for this reason. */
export interface DeferredDecision {
  readonly wait: ControllerReason
}

/** An abandoned staged backup is dropped after this time, which allows for a cts-auth restart. */
const ORPHAN_TIMEOUT_MS = 5000

/**
 * Decides the master's next step in a restore, whose data the proposing server has already staged. Agents are
 * fenced, every linked server saves a safety copy, and then one call swaps in the staged data. Nothing
 * changes before that call, and replicas receive the swap in replication order.
 */
export function decideRestore(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  { id }: ClusterChangeProposal,
  name: string,
  refuse: (reason: ControllerReason) => ControlDecision,
): ControlDecision | DeferredDecision {
  const { staged } = view.mine.redis!
  if (staged?.id !== id || !staged.ready) {
    // Reports are read concurrently, so a peer's may show the proposal while the local one predates the end
    // of staging. Wait one round before rejecting.
    if (!view.unstagedMs) return { wait: toReason('looking-at-staged', { name }) }
    return refuse(toReason('staged-lost'))
  }
  if (!staged.fenced) return toDecision({ do: 'fence', id }, 'fencing', { name })
  const present = [...members.values()].filter(({ ip, redis }) => ip === view.self || redis?.linkUp)
  const failed = present.find(({ aside }) => aside?.id === id && aside.problem !== undefined)
  if (failed) return refuse(toReason('aside-failed', { server: failed.ip, problem: failed.aside!.problem! }))
  const busy = present.filter(({ aside }) => aside?.id !== id || !aside.done).map(({ ip }) => ip)
  if (busy.length > 0) return { wait: toReason('waiting-for-aside', { servers: busy }) }
  return toDecision({ do: 'restore', id, name }, 'swapping', { name })
}

/** Decides the next restore step on a standalone server, or a heartbeat with this reason. */
export function decideStandaloneRestore(
  view: ControlDecisionInput,
  reason: ControllerReason,
): ControlDecision {
  const { mine, self } = view
  const heartbeat: ControlDecision = { action: { do: 'heartbeat', roles: { [self]: 'master' } }, reason }
  const members = new Map([[self, mine]])
  const first = decidePreRestoreCopy(view) ?? decideDropStagedBackup(view, members)
  if (first) return first
  const { proposal } = mine
  if (proposal?.restore === undefined) return heartbeat
  if (proposal.id === mine.redis!.restored?.id || proposal.id === mine.refusal?.id) return heartbeat
  const refuse = createProposalRejecter(proposal)
  if (proposal.cancelled !== undefined) return refuse(toReason('taken-back', { server: proposal.cancelled }))
  const next = decideRestore(view, members, proposal, proposal.restore, refuse)
  return 'action' in next ? next : { ...heartbeat, reason: next.wait }
}

/** Returns a function that builds the decision to reject this proposal. */
export const createProposalRejecter =
  ({ id }: ClusterChangeProposal) =>
  (reason: ControllerReason): ControlDecision => ({ action: { do: 'refuse', id, reason }, reason })

/** Starts the safety copy once agents are fenced, so that it contains every acknowledged write. */
export function decidePreRestoreCopy({ mine }: ControlDecisionInput): ControlDecision | undefined {
  const staged = mine.redis?.staged
  if (!staged?.fenced || mine.aside?.id === staged.id) return undefined
  return toDecision({ do: 'save-safety-copy', id: staged.id }, 'putting-aside')
}

/** Drops a staged backup that was rejected or abandoned, which also unfences the agents. */
export function decideDropStagedBackup(
  { mine, stagedOrphanMs = 0 }: ControlDecisionInput,
  members: ReportsByAddress,
): ControlDecision | undefined {
  const id = mine.redis?.staged?.id
  if (id === undefined) return undefined
  const refused = [...members.values()].some(({ refusal }) => refusal?.id === id)
  if (!refused && stagedOrphanMs < ORPHAN_TIMEOUT_MS) return undefined
  return toDecision({ do: 'drop-restore', id }, 'dropping-staged')
}

/**
 * Returns true if the restore is in the store and would survive a failover. A replica counts only with its
 * link up: a crashed master comes back with the restore in its AOF, but discards it when it syncs from its
 * successor.
 */
export function isRestoreDurable(id: string, reports: readonly ServerReport[], formed: boolean): boolean {
  const restoredOn = reports.filter(({ redis }) => redis?.restored?.id === id)
  if (!formed) return restoredOn.length > 0
  const master = findMasterReport(reports)
  return master !== undefined && restoredOn.includes(master) && restoredOn.some(({ redis }) => redis!.linkUp)
}
