import { randomUUID } from 'node:crypto'
import type { Proposal, Seen } from '../../../model/cluster/report.ts'
import { type Obstacle, obstacles } from '../../../model/messages/blockers.ts'
import { lacksQuorum, masterOf } from '../../control/decide/cluster-facts.ts'
import type { ServerParts, Stays } from '../core/deps.ts'
import { pendingChanges, wordsOf } from '../core/pending.ts'
import { type Looked, looks, within } from '../core/poll.ts'

/**
 * How long a change that cannot begin is tried again before it is refused, in milliseconds: a server may be
 * starting.
 */
const PATIENCE_MS = 5000

/** A list for a formed cluster, and the generation that its operator saw. */
export type Asked = Pick<Proposal, 'order' | 'base'>

/** A change that is carried out from now on, and how the servers were when it was asked for. */
interface Proposed {
  readonly proposal: Proposal
  readonly reports: Looked['reports']
}

/**
 * Asks for a change of the cluster that this server is in, once nothing keeps it from beginning. From then on
 * it is carried out, whatever dies meanwhile, until it is made, overtaken by another one, or given up.
 * @returns the proposal, or why there is none; nothing was changed then
 */
export async function propose(
  parts: ServerParts,
  asked: Asked,
  stays: Stays,
): Promise<Proposed | { readonly obstacle: Obstacle }> {
  const { self, controller, state } = parts
  let reports: Looked['reports'] = []
  let obstacle: Obstacle | undefined
  for await (const looked of looks(parts, within(PATIENCE_MS))) {
    reports = looked.reports
    const before = changeBefore(asked.order, reports)
    if (before !== undefined) return { obstacle: before }
    obstacle = obstacleTo(asked.order, looked)
    if (obstacle === undefined) break
  }
  if (obstacle !== undefined) return { obstacle }
  if (!stays()) return { obstacle: obstacles.of('asker-left') }
  const { proposal: before } = state
  // The command was typed again: it follows what it asked for the first time.
  if (before && before.base === asked.base && before.order.join() === asked.order.join() && !before.cancelled)
    return { proposal: before, reports }
  const proposal = { id: `${self}-${randomUUID()}`, ...asked, at: Date.now() }
  state.propose(proposal)
  controller.hurry()
  return { proposal, reports }
}

/** Another change that was asked for and is not made yet: it stands before this one. */
export function changeBefore(order: readonly string[], reports: Looked['reports']): Obstacle | undefined {
  const other = pendingChanges(reports).find(({ proposal }) => proposal.order.join() !== order.join())
  if (!other) return undefined
  const { proposal, origin, waitsFor } = other
  return obstacles.of('change-before', { change: wordsOf(proposal), server: origin, waitsFor })
}

/** What keeps a change from beginning now; a change that has begun only waits for the same. */
export function obstacleTo(
  order: readonly string[],
  { reports, peers }: Pick<Looked, 'reports' | 'peers'>,
): Obstacle | undefined {
  const master = masterOf(reports)
  const [first = ''] = order
  if (master?.redis?.role !== 'master') return obstacles.of('no-master')
  if (master.ip === first || order.length === 1) return undefined
  if (!reports.some((r) => r.ip === first)) return whyNot(first, peers.get(first))
  if (!master.redis.replicas.some(({ ip }) => ip === first))
    return obstacles.of('not-online', { server: first })
  if (reports.filter((r) => r.sentinel && !lacksQuorum(r.sentinel)).length < 2)
    return obstacles.of('no-quorum')
  return undefined
}

const whyNot = (server: string, seen: Seen | undefined) =>
  seen && 'unreachable' in seen
    ? obstacles.of('no-report', { server, why: seen.unreachable })
    : obstacles.of('never-asked', { server })
