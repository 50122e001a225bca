import { shortenAtClause } from '../base/text/format/clauses.ts'
import type { StoredAlert, StoredCondition } from '../protocol/alerts/alert.ts'
import { splitIntoFaults } from './grouping.ts'
import { findUserLoss } from './impact.ts'
import { memoizeByMembers } from './member-cache.ts'
import type { NetworkGraph } from './network-graph.ts'
import { compareConditions, describeFault } from './titles.ts'
import { getDiagnosis, getKind, getStartTime, isOpen, type TrackedCondition } from './tracked-condition.ts'

const MAX_LISTED_CONDITIONS = 100
const MAX_ROW_CHARS = 300

const compareMembers = (a: TrackedCondition, b: TrackedCondition): number =>
  Number(isOpen(b)) - Number(isOpen(a)) ||
  Number(b.isOriginal === true) - Number(a.isOriginal === true) ||
  compareConditions(a.condition, b.condition)

/**
 * Lists the conditions of an alert. One per failed object is a row for people, and the others are details.
 */
export const listConditions = memoizeByMembers(buildListing)

function buildListing(
  members: readonly TrackedCondition[],
  graph: NetworkGraph,
): Pick<StoredAlert, 'conditions' | 'omitted'> {
  const toPort = ({ condition }: TrackedCondition) => `${condition.hostname} ${condition.interface}`
  const links = Map.groupBy(
    members.filter((member) => getKind(member) === 'link-down'),
    toPort,
  )
  const isOnDeadLink = (member: TrackedCondition) =>
    getKind(member) !== 'link-down' &&
    links.get(toPort(member))?.some((link) => isOpen(link) || !isOpen(member))
  const isIncidental = (member: TrackedCondition) =>
    getKind(member) === 'single-path' || (getDiagnosis(member.condition).gap && !findUserLoss(member, graph))
  const rows = new Map<string, StoredCondition>()
  const details = [] as StoredCondition[]
  for (const views of splitIntoFaults(members.toSorted(compareMembers))) {
    const [lead, ...others] = views.map(toStoredCondition) as [StoredCondition, ...StoredCondition[]]
    const isLink = getKind(views[0]!) === 'link-down'
    const title = isLink
      ? describeFault(views.map(({ condition }) => condition)).title
      : (getDiagnosis(views[0]!.condition).title ?? lead.message)
    const isImplied =
      !views[0]!.isOriginal && ((views.some(isOnDeadLink) && !isLink) || isIncidental(views[0]!))
    // A node that is cut off lacks a route to every other, and one row shows that.
    const isLack = !views[0]!.isOriginal && getKind(views[0]!).endsWith('-gap')
    const key = isLack ? `${lead.name} ${lead.hostname}` : title
    if (rows.size > 0 && (isImplied || rows.has(key))) details.push(lead)
    else
      rows.set(key, title === lead.message ? lead : { ...lead, title: shortenAtClause(title, MAX_ROW_CHARS) })
    details.push(...others)
  }
  const distinct = new Map(
    details.map((detail) => [`${detail.message} ${detail.clearedAt === undefined}`, detail]),
  )
  const all = [
    ...rows.values(),
    ...distinct.values().map((detail) => ({ ...detail, isDetail: true }) as const),
  ]
  const omitted = all.length - MAX_LISTED_CONDITIONS
  return { conditions: all.slice(0, MAX_LISTED_CONDITIONS), ...(omitted > 0 && { omitted }) }
}

function toStoredCondition(member: TrackedCondition): StoredCondition {
  const { evidence, diagnosis, item, breach, namedNodes, ...listed } = member.condition
  const condition = { ...listed, since: getStartTime(member) }
  const { clearedAt } = member
  return clearedAt === undefined ? condition : { ...condition, clearedAt }
}
