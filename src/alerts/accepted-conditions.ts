/**
 * Applies the acceptances to the conditions of every source. An accepted alert keeps its members, which go on
 * explaining their effects. What a pattern covers belongs to no alert, and explains nothing.
 */

import type { LabelLookup } from '../base/text/net/node-selector.ts'
import type { AlertAcknowledgment, StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { formatTestId } from '../protocol/checks/continuous-checks.ts'
import { type Acceptance, isAcceptanceActive, toAcknowledgment } from '../settings/acceptances/schema.ts'
import type { ConditionTable } from './condition-table.ts'
import { listObjects } from './relations.ts'
import { createRemovalLookup } from './removal-events.ts'
import { getDiagnosis, getKind, isOpen, type TrackedCondition } from './tracked-condition.ts'

const SENSOR_EVENT_TYPES: readonly string[] = ['Temp', 'Fan', 'PSU']
/**
 * These events name no object that their check names too, so they are matched with the tests that find their
 * faults on the same host. Another failure of such a test still pages, through its own condition.
 */
const TESTS_BY_EVENT_TYPE: Readonly<Record<string, readonly string[]>> = {
  BFD: [formatTestId('bfd', 'Session State')],
  ClagSession: [formatTestId('clag', 'Peering'), formatTestId('clag', 'Singly Attached Bonds')],
  EVPN: [formatTestId('evpn', 'Kernel and Duplicates')],
  Tunnel: [formatTestId('tunnels', 'Handshakes')],
  VRRP: [formatTestId('vrrp', 'Router State')],
}

type AcceptancesByName = ReadonlyMap<string, Acceptance>

/**
 * Marks what the acceptances cover, and releases what they no longer do, so that it pages again.
 * @returns who has accepted each firing alert that is now to close, by its ID
 */
export function applyAcceptances(
  conditions: ConditionTable,
  alerts: ReadonlyMap<string, StoredAlert>,
  acceptances: readonly Acceptance[],
  now: number,
  { getLabels = () => undefined }: Partial<LabelLookup>,
): Map<string, AlertAcknowledgment> {
  const active = new Map(
    acceptances.filter((one) => isAcceptanceActive(one, now)).map((one) => [one.name, one]),
  )
  const byAlert = new Map(
    active
      .values()
      .flatMap((one) => (one.selector.kind === 'alert' ? [[one.selector.id, one] as const] : [])),
  )
  const covered = findCoveredByPatterns(conditions.list().filter(isOpen), active, { getLabels })
  const closing = new Map<string, AlertAcknowledgment>()
  const release = (member: TrackedCondition) =>
    isOpen(member)
      ? conditions.put({ condition: member.condition, alertId: '', detectedAt: now })
      : conditions.delete(member)
  const followPatterns = (member: TrackedCondition) => {
    const { condition, detectedAt, isMasked } = member
    const acceptedBy = covered.get(member)?.name
    if (acceptedBy !== undefined) {
      const marks = { isOriginal: true, isAccepted: true, acceptedBy, ...(isMasked && { isMasked }) } as const
      conditions.put({ condition, alertId: '', detectedAt, ...marks })
    } else if (member.isAccepted && isOpen(member)) release(member)
  }
  for (const [id, members] of Map.groupBy(conditions.list(), ({ alertId }) => alertId)) {
    const alert = alerts.get(id)
    const own = byAlert.get(id)
    if (alert?.state === 'firing') {
      const acceptance = own && selectsAlert(own, alert) ? own : findCommon(members.filter(isOpen), covered)
      if (!acceptance) continue
      closing.set(id, toAcknowledgment(acceptance))
      for (const member of members) conditions.put({ ...member, acceptedBy: acceptance.name })
    } else if (id === '' || alert?.state === 'pending') members.forEach(followPatterns)
    else if (own) for (const member of members) conditions.put({ ...member, acceptedBy: own.name })
    // The remains of a decommissioned node have no acceptance, and stay closed.
    else if (members.some(({ acceptedBy }) => acceptedBy !== undefined))
      for (const member of members) covered.has(member) ? followPatterns(member) : release(member)
  }
  return closing
}

const selectsAlert = ({ selector }: Acceptance, { firedAt }: StoredAlert): boolean =>
  selector.kind === 'alert' && selector.firedAt === firedAt

/** An alert that has paged closes only if nothing of it is left. */
function findCommon(
  open: readonly TrackedCondition[],
  covered: ReadonlyMap<TrackedCondition, Acceptance>,
): Acceptance | undefined {
  return open[0] && open.every((member) => covered.has(member)) ? covered.get(open[0]) : undefined
}

/** The checks match the patterns. That extends to the events of the same faults. */
function findCoveredByPatterns(
  open: readonly TrackedCondition[],
  active: AcceptancesByName,
  nodes: LabelLookup,
): Map<TrackedCondition, Acceptance> {
  const covered = new Map<TrackedCondition, Acceptance>()
  const byFault = new Map<string, Acceptance>()
  const findRemoval = createRemovalLookup(active.values(), nodes)
  for (const member of open) {
    const acceptance = active.get(member.condition.acceptedBy ?? '') ?? findRemoval(member.condition)
    if (!acceptance) continue
    covered.set(member, acceptance)
    // A lost path may name the port at which it ends, but is not that port's fault.
    if (member.condition.scope !== 'path')
      for (const fault of nameFaults(member.condition)) byFault.set(fault, acceptance)
  }
  if (covered.size === 0) return covered
  for (const member of open.filter(({ condition }) => condition.source === 'event')) {
    const fault = nameFaults(member.condition).find((name) => byFault.has(name))
    if (fault !== undefined) covered.set(member, byFault.get(fault)!)
  }
  // A dead node is only inferred from the links to it.
  for (const node of open.filter((member) => getKind(member) === 'node-down')) {
    const links = open.filter(
      (member) => getKind(member) === 'link-down' && member.condition.peer === node.condition.hostname,
    )
    const acceptance = findCommon(links, covered)
    if (acceptance) covered.set(node, acceptance)
  }
  return covered
}

/** Returns names that the event and the check of one fault have in common. */
function nameFaults(condition: AlertCondition): string[] {
  const { name, hostname, item, evidence } = condition
  if (name === 'NTP' || name === 'ntp') return [`ntp ${hostname}`]
  if (name === 'sensors') return [`sensor ${hostname} ${item?.subject}`]
  if (SENSOR_EVENT_TYPES.includes(name)) return [`sensor ${hostname} ${evidence?.key}`]
  const { kind } = getDiagnosis(condition)
  const testIds = item ? [item.testId] : (TESTS_BY_EVENT_TYPE[name] ?? [])
  return [
    ...listObjects(condition).map((object) => `${kind} ${object}`),
    ...testIds.map((testId) => `test ${hostname} ${testId}`),
  ]
}
