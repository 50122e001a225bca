/** Reads removed.txt, and compares it with the lost facts and with the changelog. */

interface Removal {
  readonly reason: string
  /** Facts, or their first words. */
  readonly beginnings: readonly string[]
}

/** An entry is a reason, followed by indented facts. */
export function parseRemovals(text: string): Removal[] {
  const entries = text
    .replace(/^#.*/gm, '')
    .trim()
    .split(/\n(?=\S)/)
    .filter(Boolean)
  return entries.map((entry) => {
    const [reason = '', ...beginnings] = entry.trim().split(/\s*\n\s*/)
    return { reason, beginnings }
  })
}

/** `code error old` is not the beginning of `code error old-agent`. */
const startsWithWords = (fact: string, beginning: string): boolean =>
  fact.startsWith(beginning) && !/^[\w-]/.test(fact.slice(beginning.length))

function checkReason(reason: string, changelog: string): string[] {
  if (reason.startsWith('not in the manual: ')) return []
  const [, words] = /^changelog: (.+)/.exec(reason) ?? []
  if (!words) return [`removed.txt: "${reason}" must start with "not in the manual: " or "changelog: "`]
  if (changelog.replace(/\s+/g, ' ').includes(words)) return []
  return [`the unreleased section of CHANGELOG.md has no step with the words "${words}"`]
}

/** @param changelog the section of the next release */
export function findProblems(
  lost: readonly string[],
  removals: readonly Removal[],
  changelog: string,
): string[] {
  const beginnings = removals.flatMap((removal) => removal.beginnings)
  const unaccounted = lost.filter((fact) => !beginnings.some((beginning) => startsWithWords(fact, beginning)))
  const unused = beginnings.filter((beginning) => !lost.some((fact) => startsWithWords(fact, beginning)))
  return [
    ...unaccounted.map((fact) => `not accounted for: ${fact}`),
    ...unused.map((beginning) => `removed.txt: "${beginning}" matches no lost fact; correct or delete it`),
    ...removals.flatMap(({ reason }) => checkReason(reason, changelog)),
  ]
}
