/** Returns a field of an API row for display, where the CLI words it differently than the API. */
export function getDisplayValue(row: Readonly<Record<string, unknown>>, field: string): unknown {
  const value = row[field]
  // The API starts a change summary with `new` or `gone`, which scripts match.
  if (field === 'change' && (row.dbState === 'Add' || row.dbState === 'Del'))
    return String(value).replace(/^(new|gone)\b/, row.dbState === 'Add' ? 'added' : 'removed')
  // A route that discards packets has no next hops, only a type such as `blackhole`.
  if (field === 'nexthops' && Array.isArray(value) && value.length === 0 && row.type !== 'unicast')
    return row.type
  // A line of configuration is indented by the depth of its section.
  if (field === 'line' && typeof row.section === 'string' && row.section !== '')
    return '  '.repeat(row.section.split(' / ').length) + String(value)
  return value
}
