/** Reads removed.txt, and compares it with the lost facts and with the changelog. */

interface Removal {
  readonly reason: string
  /** Each is a fact, the first words of several, or a rename: `old words => new words`. */
  readonly lines: readonly string[]
}

/** An entry is a reason, followed by indented facts. */
export function parseRemovals(text: string): Removal[] {
  const entries = text
    .replace(/^#.*/gm, '')
    .trim()
    .split(/\n(?=\S)/)
    .filter(Boolean)
  return entries.map((entry) => {
    const [reason = '', ...lines] = entry.trim().split(/\s*\n\s*/)
    return { reason, lines }
  })
}

const RENAME_ARROW = ' => '

/** Matches whole words: `code error old` is not the beginning of `code error old-agent`. */
function toPattern(line: string): RegExp {
  const [words = ''] = line.split(RENAME_ARROW)
  return new RegExp(`${line.includes(RENAME_ARROW) ? '(?<= )' : '^'}${RegExp.escape(words)}(?![\\w-])`)
}

function checkReason(reason: string, changelog: string): string[] {
  if (reason.startsWith('not in the manual: ')) return []
  const [, words] = /^changelog: (.+)/.exec(reason) ?? []
  if (!words) return [`removed.txt: "${reason}" must start with "not in the manual: " or "changelog: "`]
  if (changelog.replace(/\s+/g, ' ').includes(words)) return []
  return [`the unreleased section of CHANGELOG.md has no step with the words "${words}"`]
}

/** @param changelog the section of the next release */
export function findProblems(
  recorded: readonly string[],
  current: ReadonlySet<string>,
  removals: readonly Removal[],
  changelog: string,
): string[] {
  const rules = removals
    .flatMap(({ lines }) => lines)
    .map((line) => ({ line, pattern: toPattern(line), newWords: line.split(RENAME_ARROW)[1] }))
  const isAccountedFor = (fact: string) => {
    let renamed = fact
    for (const { pattern, newWords } of rules) {
      if (newWords !== undefined) renamed = renamed.replace(pattern, newWords)
      else if (pattern.test(fact)) return true
    }
    return current.has(renamed)
  }
  const lost = recorded.filter((fact) => !current.has(fact))
  const unused = rules.filter(({ pattern }) => !lost.some((fact) => pattern.test(fact)))
  return [
    ...lost.filter((fact) => !isAccountedFor(fact)).map((fact) => `not accounted for: ${fact}`),
    ...unused.map(({ line }) => `removed.txt: "${line}" matches no lost fact; correct or delete it`),
    ...removals.flatMap(({ reason }) => checkReason(reason, changelog)),
  ]
}
