/**
 * Returns a field of an API row for display. The API starts a change summary with `new` or `gone`, which
 * scripts match; the console says `added` or `removed`, as the CLI does.
 */
export function getDisplayValue(row: Readonly<Record<string, unknown>>, field: string): unknown {
  if (field !== 'change' || (row.dbState !== 'Add' && row.dbState !== 'Del')) return row[field]
  return String(row.change).replace(/^(new|gone)\b/, row.dbState === 'Add' ? 'added' : 'removed')
}
