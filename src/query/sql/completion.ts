import { sqlViews } from './views.ts'

/** Letters of a query that is completed: each of hundreds of choices has all of them, and anybody may ask. */
const LONGEST = 1000

/**
 * What a query that is being typed may become: with a table after `from` and `join`, else with a field of the
 * tables that it names, or of any while it names none.
 */
export function completeSql(sql: string): string[] {
  if (!sql.includes(' ') || sql.length > LONGEST) return []
  const begun = sql.split(/\W/).at(-1)!
  const before = sql.slice(0, sql.length - begun.length)
  const words = before.toLowerCase().split(/\W+/).filter(Boolean)
  const isTable = (at: number) => ['from', 'join'].includes(words[at - 1] ?? '')
  const named = sqlViews.filter(({ name }) => words.some((word, at) => word === name && isTable(at)))
  const names = isTable(words.length)
    ? sqlViews.map(({ name }) => name)
    : (named.length > 0 ? named : sqlViews.filter(({ isChangeLog }) => !isChangeLog)).flatMap(({ fields }) =>
        Object.keys(fields),
      )
  const all = [...new Set(names)].filter((name) => name.startsWith(begun)).map((name) => before + name)
  // Of a single one the shells would close the quote, though the query goes on.
  return all.length === 1 ? [all[0]!, `${all[0]} `] : all
}
