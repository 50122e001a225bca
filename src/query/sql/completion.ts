import { sqlViews } from './views.ts'

/** The input is untrusted, and each of hundreds of completions repeats all of it. */
const MAX_SQL_LENGTH = 1000

/**
 * Completes a partial SQL query: with a table name after `from` or `join`, otherwise with a field of the
 * tables that it references, or of any table if it references none yet.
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
  // Shells close the quote after a single completion, although the query continues, so offer two.
  return completions.length === 1 ? [completions[0]!, `${completions[0]} `] : completions
}
