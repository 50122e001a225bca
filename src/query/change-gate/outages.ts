import { formatNodes, hasOnlyNodes, mayIncludeNode } from '../../model/outages/node-list.ts'
import { GAP_REASONS, type Outage } from '../../model/outages/outage.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { isConfinedTo, readOutages } from '../outages/read-outages.ts'
import type { GateContext } from './context.ts'
import { formatLength } from './interruptions.ts'
import { PREEXISTING_NOTE } from './scope.ts'

const MAX_NAMED_NODES = 4

/** Adds the recorded losses of traffic, healed or not, and the times in which one could have been missed. */
export async function addOutages({ sources, range, now, scope, report }: GateContext): Promise<void> {
  const { outages, gaps } = await readOutages(sources, range, now)
  for (const outage of outages.toReversed()) {
    const subject = {
      kind: 'outage',
      hostname: outage.hostname,
      what: outage.title,
      detail: describeOutage(outage),
    }
    if (outage.start.time < range.from) report.add('outages', 'noted', subject, PREEXISTING_NOTE)
    else
      report.addUnlessExpected(
        'outages',
        'failed',
        subject,
        scope.findSharedExcuse(
          subject,
          (matches) => outage.paths.length > 0 && isConfinedTo(outage, matches),
        ),
      )
  }
  for (const { start, end = range.to, reason, nodes } of gaps.toReversed()) {
    const where = nodes ? ` on ${formatNodes(nodes, MAX_NAMED_NODES)}` : ''
    const detail = `${GAP_REASONS[reason]}${where}, for ${formatLength(end - start)} from ${formatIsoSeconds(start)}`
    const subject = { kind: 'gap', hostname: nodes?.count === 1 ? nodes.names[0]! : '', what: reason, detail }
    const isOld = nodes !== undefined && start <= range.from
    // A node of the change may restart, but one that was never visible leaves the change unverified.
    if (isOld && mayIncludeNode(nodes, scope.isNamed))
      report.addUnlessExpected('outages', 'unknown', subject, scope.findExcuse(subject))
    else if (isOld) report.add('outages', 'noted', subject, PREEXISTING_NOTE)
    else
      report.addUnlessExpected(
        'outages',
        'unknown',
        subject,
        scope.findSharedExcuse(subject, (matches) => nodes !== undefined && hasOnlyNodes(nodes, matches)),
      )
  }
}

function describeOutage({ id, start, end, affected, cause, isAccepted }: Outage): string {
  const outcome = end
    ? `${isAccepted ? 'accepted' : 'healed'} after ${formatLength(end.time - start.time)}`
    : 'ongoing'
  return [
    `outage ${id} at ${formatIsoSeconds(start.time)}, ${outcome}`,
    ...(affected.count > 0 ? [`affected ${formatNodes(affected, MAX_NAMED_NODES)}`] : []),
    ...(cause ? [`probable cause: ${cause.hostname} ${cause.text}`] : []),
  ].join('; ')
}
