import type { LabelLookup } from '../base/text/net/node-selector.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { compileDeclaration, namesRemoval } from '../protocol/change-gate/declarations.ts'
import { parseLoggedRow } from '../protocol/events/events.ts'
import type { Acceptance } from '../settings/acceptances/schema.ts'
import { nameRow } from '../tables/core/row-names.ts'
import { findTable, getTableTitle } from '../tables/index.ts'

type ConditionMatcher = (condition: AlertCondition) => boolean

/**
 * Returns a lookup of the acceptance that covers the event of a removed row. No check reports such a row, so
 * none can pass its acceptance on.
 */
export function createRemovalLookup(
  acceptances: Iterable<Acceptance>,
  nodes: LabelLookup,
): (condition: AlertCondition) => Acceptance | undefined {
  let rules: { readonly acceptance: Acceptance; readonly matches: ConditionMatcher }[] | undefined
  return (condition) => {
    if (!condition.evidence?.isRemoval) return undefined
    rules ??= [...acceptances].map((acceptance) => ({
      acceptance,
      matches: compileRemovals(acceptance, nodes),
    }))
    return rules.find(({ matches }) => matches(condition))?.acceptance
  }
}

function compileRemovals({ selector }: Acceptance, nodes: LabelLookup): ConditionMatcher {
  if (selector.kind === 'removal') {
    const rows = new Set(selector.rows.map(({ hostname, table, key }) => `${hostname}\t${table}\t${key}`))
    return ({ hostname, evidence, since }) =>
      since <= selector.time && rows.has(`${hostname}\t${evidence!.table}\t${evidence!.key}`)
  }
  if (selector.kind !== 'change') return () => false
  const declarations = selector.expect.map((text) => compileDeclaration(text, nodes)).filter(namesRemoval)
  return ({ hostname, evidence }) => {
    const table = findTable(evidence!.table)
    const row = parseLoggedRow(evidence!.row)
    if (!table || !row) return false
    const subject = { kind: getTableTitle(table.name), hostname, what: nameRow(table, row) }
    return declarations.some(({ matches }) => matches(subject))
  }
}
