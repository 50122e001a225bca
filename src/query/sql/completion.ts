import { sqlViews } from './views.ts'

/** Letters of a query that is completed: each of hundreds of choices has all of them, and anybody may ask. */
const MAX_SQL_LENGTH = 1000

/**
 * What a query that is being typed may become: with a table after `from` and `join`, else with a field of the
 * tables that it names, or of any while it names none.
 */
export function completeSql(sql: string): string[] {
  if (!sql.includes(' ') || sql.length > MAX_SQL_LENGTH) return []
  const partialWord = sql.split(/\W/).at(-1)!
  const before = sql.slice(0, sql.length - partialWord.length)
  const words = before.toLowerCase().split(/\W+/).filter(Boolean)
  const isTablePosition = (index: number) => ['from', 'join'].includes(words[index - 1] ?? '')
  const referencedViews = sqlViews.filter(({ name }) =>
    words.some((word, index) => word === name && isTablePosition(index)),
  )
  const names = isTablePosition(words.length)
    ? sqlViews.map(({ name }) => name)
    : (referencedViews.length > 0
        ? referencedViews
        : sqlViews.filter(({ isChangeLog }) => !isChangeLog)
      ).flatMap(({ fields }) => Object.keys(fields))
  const completions = [...new Set(names)]
    .filter((name) => name.startsWith(partialWord))
    .map((name) => before + name)
  // Of a single one the shells would close the quote, though the query goes on.
  return completions.length === 1 ? [completions[0]!, `${completions[0]} `] : completions
}
