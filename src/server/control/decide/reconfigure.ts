import type { Proposal } from '../../../model/cluster/report.ts'
import { type ControllerReason, controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { unreachableReasons } from '../../../model/messages/unreachable.ts'
import { findSentinelMaster, type ReportsByAddress } from './cluster-facts.ts'
import {
  createRejecter,
  type DeferredDecision,
  decideDropStaged,
  decideRestore,
  decideSafetyCopy,
} from './restore.ts'
import type { ControlDecision, ControlView } from './types.ts'

/**
 * How far a replica may be behind for a switchover to it, in seconds of replication lag; what is missing is
 * waited for then.
 */
export const MAX_SWITCHOVER_LAG_SECONDS = 2

/**
 * What the master does about a change that an operator asked for. Only the master carries changes out, and a
 * change is made by writing it to the store, so that two operators, or two halves of a network, cannot make
 * two.
 *
 * First the server that the list begins with becomes the master, then the list is written down; if it names a
 * new server, that one joins and the one it replaces leaves by the list. Whatever dies between two steps, the
 * next round, on whoever is the master then, finds the proposal and the state as they are.
 */
export function decideProposal(
  view: ControlView,
  members: ReportsByAddress,
  order: readonly string[],
): ControlDecision | DeferredDecision | undefined {
  const restore = decideSafetyCopy(view) ?? decideDropStaged(view, members)
  if (restore) return restore
  const { stepsDown } = view.mine
  if (stepsDown?.to !== undefined) return decideSwitchover(view, members, stepsDown.to)
  const proposal = findNextProposal(view, members)
  if (!proposal) return undefined
  const refuse = createRejecter(proposal)
  if (proposal.cancelled !== undefined)
    return refuse(controllerReasons.create('taken-back', { server: proposal.cancelled }))
  const { generation } = view.mine.desired!
  if (proposal.base !== generation) {
    return refuse(controllerReasons.create('changed-before', { order }))
  }
  if (proposal.restore !== undefined) return decideRestore(view, members, proposal, proposal.restore, refuse)
  const added = proposal.order.filter((ip) => !order.includes(ip))
  if (added.length > 1) return refuse(controllerReasons.create('several-new'))
  if (added[0] !== undefined && added[0] === proposal.order[0]) {
    return refuse(controllerReasons.create('new-first', { server: added[0] }))
  }
  const wait = findJoinBlocker(view, members, proposal)
  if (wait !== undefined) return { wait }
  const first = proposal.order[0]!
  if (first !== view.self) return decideSwitchover(view, members, first)
  if (view.mine.redis!.replicas.every(({ lag }) => lag > MAX_SWITCHOVER_LAG_SECONDS))
    return { wait: controllerReasons.create('waiting-for-confirmation') }
  // Until they name this server they may choose another, and with the list the proposal would be over.
  if ((findSentinelMaster(members)?.ip ?? first) !== first)
    return { wait: controllerReasons.create('waiting-for-calm') }
  return {
    action: { do: 'commit', order: proposal.order, generation: generation + 1 },
    reason: controllerReasons.create('committing', { order: proposal.order }),
  }
}

/**
 * Whether `named`, the master of the Sentinels, has handed over to this server. Where its cts-auth cannot say
 * so, the Redis here can: untold, the Sentinels choose a master of their own after 4 s. A former master that
 * was cut off has its successor among its replicas, too. But it was not prepared, its epoch is older, and it
 * has not heard of that replica since.
 * @param masters those whose copy is not older than the Sentinels' choice
 */
export function hasSwitchedOverToSelf(
  named: string,
  { mine, self }: ControlView,
  members: ReportsByAddress,
  masters: readonly string[],
): boolean {
  const namedReport = members.get(named)
  if (namedReport) return namedReport.redis?.follows === self
  const { priority, replicas } = mine.redis!
  return priority === 1 && masters.includes(self) && replicas.some(({ ip, lag }) => ip === named && lag <= 1)
}

/** The server that a change makes the master next; it prepares for that itself. */
export function findSwitchoverCandidate(view: ControlView, members: ReportsByAddress): string | undefined {
  const steppingDown = [...members.values()].find(
    (r) => r.stepsDown?.to !== undefined && r.redis?.role === 'master',
  )
  if (steppingDown) return steppingDown.stepsDown?.to
  const proposal = findNextProposal(view, members)
  if (!proposal || proposal.restore !== undefined || proposal.cancelled !== undefined) return undefined
  if (proposal.base !== view.mine.desired!.generation) return undefined
  return findJoinBlocker(view, members, proposal) === undefined ? proposal.order[0] : undefined
}

/** The oldest proposal that would change something and was not refused. */
function findNextProposal(view: ControlView, members: ReportsByAddress): Proposal | undefined {
  const order = view.mine.desired!.order.join(' ')
  const restored = view.mine.redis?.restored?.id
  const refused = new Set([...members.values()].flatMap((r) => (r.refusal ? [r.refusal.id] : [])))
  return [...members.values()]
    .flatMap((r) => (r.proposal ? [r.proposal] : []))
    .filter((p) => !refused.has(p.id))
    .filter((p) => (p.restore === undefined ? p.order.join(' ') !== order : p.id !== restored))
    .sort((a, b) => a.at - b.at || (a.id < b.id ? -1 : 1))[0]
}

/** Why a replacement cannot begin yet: its own operator has to have told the new server too. */
function findJoinBlocker(
  { mine, peers }: ControlView,
  members: ReportsByAddress,
  proposal: Proposal,
): ControllerReason | undefined {
  const joining = proposal.order.find((ip) => !mine.desired!.order.includes(ip))
  if (joining === undefined) return undefined
  if ([...members.values()].some((r) => r.greets.includes(joining))) return undefined
  const seen = peers.get(joining)
  if (!seen || 'unreachable' in seen)
    return controllerReasons.create('waiting-for-server', {
      server: joining,
      why: seen?.unreachable ?? unreachableReasons.create('not-asked'),
    })
  return controllerReasons.create('waiting-for-operator', { server: joining, order: proposal.order })
}

function decideSwitchover(
  view: ControlView,
  members: ReportsByAddress,
  server: string,
): ControlDecision | DeferredDecision {
  const report = members.get(server)
  const replica = view.mine.redis!.replicas.find(({ ip }) => ip === server)
  if (!report?.redis) return { wait: controllerReasons.create('waiting-for-cts-auth', { server }) }
  if (!replica) return { wait: controllerReasons.create('waiting-for-replica', { server }) }
  if (report.redis.syncing !== undefined || replica.lag > MAX_SWITCHOVER_LAG_SECONDS)
    return { wait: controllerReasons.create('waiting-for-lag', { server }) }
  const sentinels = [...members.values()].flatMap((r) => (r.sentinel ? [r.sentinel] : []))
  if (sentinels.some((s) => s.tilt || s.failover))
    return { wait: controllerReasons.create('waiting-for-calm') }
  const localSentinel = view.mine.sentinel
  if (!localSentinel?.quorum || sentinels.length < 2)
    return { wait: controllerReasons.create('waiting-for-quorum') }
  if (report.redis.priority !== 1 || report.sentinel?.ownPriority !== 1)
    return { wait: controllerReasons.create('preparing', { server }) }
  return {
    action: { do: 'switch-over', to: server },
    reason: controllerReasons.create('switching-over', { server }),
  }
}
