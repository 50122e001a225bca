import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { formatNodes, hasOnlyNodes, mayIncludeNode } from '../../protocol/outages/node-list.ts'
import { GAP_REASONS, type Outage, type RecordingGap } from '../../protocol/outages/outage.ts'
import { isConfinedTo, readOutages } from '../outages/read-outages.ts'
import type { GateContext } from './context.ts'
import { formatLength } from './interruptions.ts'
import { PREEXISTING_NOTE } from './scope.ts'

const MAX_NAMED_NODES = 4
/** The gap of a node starts at its last heartbeat, which can precede the change that took it down. */
const HEARTBEAT_MARGIN_MS = 60_000

/** Adds the recorded losses of traffic, healed or not, and the times in which one could have been missed. */
export async function addOutages(context: GateContext): Promise<void> {
  const { from, to } = context.range
  const { outages, gaps } = await readOutages(
    context.sources,
    { from: from - HEARTBEAT_MARGIN_MS, to },
    context.now,
  )
  for (const outage of outages.toReversed()) if ((outage.end?.time ?? to) > from) addOutage(context, outage)
  for (const gap of gaps.toReversed()) if ((gap.end ?? to) > from) addGap(context, gap)
}

function addOutage({ range, scope, report }: GateContext, outage: Outage): void {
  const { hostname, title, start, end, paths, grewAt = 0 } = outage
  const hasGrown = grewAt > range.from
  const subject = { kind: 'outage', hostname, what: title, detail: describeOutage(outage) }
  // The checks tell whether an ongoing one is new.
  const latestStart = start.time + (end ? (start.uncertaintyMs ?? 0) : 0)
  if (latestStart < range.from && !hasGrown) report.add('outages', 'noted', subject, PREEXISTING_NOTE)
  else {
    const excuse =
      scope.findSharedExcuse(subject, (matches) => paths.length > 0 && isConfinedTo(outage, matches)) ??
      (outage.isAccepted && 'accepted')
    report.addUnlessExpected(
      'outages',
      start.time < range.from && !hasGrown ? 'unknown' : 'failed',
      subject,
      excuse,
    )
  }
}

function addGap({ range, scope, report }: GateContext, gap: RecordingGap): void {
  const { end = range.to, reason, nodes, focus = nodes } = gap
  const start = Math.max(gap.start, range.from)
  const where = nodes ? ` on ${formatNodes(nodes, MAX_NAMED_NODES)}` : ''
  const detail = `${GAP_REASONS[reason]}${where}, for ${formatLength(end - start)} from ${formatIsoSeconds(start)}`
  const subject = { kind: 'gap', hostname: nodes?.count === 1 ? nodes.names[0]! : '', what: reason, detail }
  const isOld = nodes !== undefined && gap.start <= range.from - HEARTBEAT_MARGIN_MS
  // The checks tell whether more paths are unknown than before.
  const wasUnverified = reason === 'unverified' && gap.end === undefined && gap.start < range.from
  if (wasUnverified || (isOld && !mayIncludeNode(nodes, scope.isNamed)))
    report.add('outages', 'noted', subject, PREEXISTING_NOTE)
  else {
    // A node of the change may restart, but one that was never visible leaves the change unverified.
    const excuse = isOld
      ? scope.findExcuse(subject)
      : scope.findSharedExcuse(subject, (matches) => focus !== undefined && hasOnlyNodes(focus, matches))
    report.addUnlessExpected('outages', 'unknown', subject, excuse)
  }
}

function describeOutage({ id, start, end, affected, cause, isAccepted, grewAt }: Outage): string {
  const outcome = end
    ? `${isAccepted ? 'accepted' : 'healed'} after ${formatLength(end.time - start.time)}`
    : 'ongoing'
  return [
    `outage ${id} at ${formatIsoSeconds(start.time)}, ${outcome}`,
    ...(grewAt ? [`grew at ${formatIsoSeconds(grewAt)}`] : []),
    ...(affected.count > 0 ? [`affected ${formatNodes(affected, MAX_NAMED_NODES)}`] : []),
    ...(cause ? [`probable cause: ${cause.hostname} ${cause.text}`] : []),
  ].join('; ')
}
