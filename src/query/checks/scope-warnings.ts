import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'

/** Warns that only some hosts were checked, so that a pass is not read as covering the rest. */
export function buildScopeWarnings(checked: number, hosts: number): QueryWarning[] {
  if (checked === 0 || checked === hosts) return []
  return [queryWarnings.create('not-asked', { hosts: hosts - checked, of: hosts })]
}
