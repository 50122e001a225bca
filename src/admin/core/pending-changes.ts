import { formatAge } from '../../base/text/format/duration.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { findMasterReport } from '../../cluster/control/decide/cluster-facts.ts'
import type { ClusterChangeProposal, ServerReport } from '../../protocol/cluster/server-report.ts'
import { type WaitReason, waitReasons } from '../../protocol/messages/change-blockers.ts'

/** A proposed change that has been neither applied nor rejected. */
export interface PendingChange {
  readonly proposal: ClusterChangeProposal
  /** The server on which the change was requested, and which stores the proposal. */
  readonly origin: string
  /** The origin's clock, in ms since the epoch. */
  readonly clock: number
  readonly waitsFor: WaitReason
}

/** Lists the pending changes of all reachable servers, oldest first, which is the order the master uses. */
export function listPendingChanges(reports: readonly ServerReport[]): PendingChange[] {
  const rejectedIds = new Set(reports.flatMap((r) => (r.refusal ? [r.refusal.id] : [])))
  const changes = reports
    .flatMap(({ ip, clock, proposal, desired }) => {
      if (!proposal || rejectedIds.has(proposal.id)) return []
      const isApplied = !proposal.restore && desired?.order.join() === proposal.order.join()
      return isApplied ? [] : [{ proposal, origin: ip, clock }]
    })
    .sort((a, b) => a.proposal.at - b.proposal.at || (a.proposal.id < b.proposal.id ? -1 : 1))
  return changes.map((change, i) => ({
    ...change,
    waitsFor: i === 0 ? describeCurrentWait(reports) : waitReasons.create('change-before'),
  }))
}

function describeCurrentWait(reports: readonly ServerReport[]): WaitReason {
  const master =
    findMasterReport(reports) ?? reports.find(({ proposal, desired }) => proposal && !desired?.formed)
  if (!master) return waitReasons.create('no-master')
  const { ip: server, doing: reason } = master
  return reason.code === 'idle'
    ? waitReasons.create('not-looked', { server })
    : waitReasons.create('doing', { server, reason })
}

/** Formats a proposal as the command that the operator typed. */
export function formatProposalCommand({ order, restore }: ClusterChangeProposal): string {
  if (restore !== undefined) return `restore ${toPrintable(restore)}`
  return order.length === 1 ? 'del server' : `add server ${order.join(' ')}`
}

/** Formats pending changes as a table footer. Returns '' if there are none. */
export function formatPendingChanges(pending: readonly PendingChange[]): string {
  if (pending.length === 0) return ''
  const lines = pending.map(({ proposal, origin, clock, waitsFor }) => {
    const age = formatAge(Math.max(0, clock - proposal.at))
    const label = proposal.cancelled === undefined ? 'Pending change' : `Canceled on ${proposal.cancelled}`
    return `${label}: ${formatProposalCommand(proposal)} (on ${origin}, ${age} ago). ${waitReasons.format(waitsFor)}.\n`
  })
  return `\n${lines.join('')}To cancel, run: netq config ts cancel\n`
}

/** Times are in seconds since the epoch. `waitsFor` is the message, and `waits` its code and details. */
export function toPendingChangesJson(pending: readonly PendingChange[]): object[] {
  return pending.map(({ proposal, origin, waitsFor }) => ({
    servers: proposal.order,
    ...(proposal.restore === undefined ? {} : { restore: proposal.restore }),
    askedOn: origin,
    askedAt: proposal.at / 1000,
    waitsFor: waitReasons.format(waitsFor),
    waits: waitsFor,
    cancelled: proposal.cancelled !== undefined,
  }))
}
