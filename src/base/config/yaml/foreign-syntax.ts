import type { YamlProblem } from './library.ts'

/** What other tools leave in a file, and what YAML would misread or report as bad indentation. */
const FOREIGN_LINES = [
  {
    pattern: /^(<{7}|>{7})( |$)/m,
    message: 'this is the marker of a merge conflict: resolve the conflict, and remove its markers',
  },
  {
    pattern: /^```/m,
    message: 'this is a Markdown code fence: remove it, and the one that closes it',
  },
  {
    pattern: /(?<=\s|[,{[])\/[/*]/,
    message: 'JSON has no comments: remove this one, or write the file as YAML and start it with #',
    isJsonOnly: true,
  },
]

/** @param text not valid JSON */
export function findForeignSyntax(text: string): YamlProblem | undefined {
  const looksLikeJson = /^\s*\{\s*["/]/.test(text)
  for (const { pattern, message, isJsonOnly } of FOREIGN_LINES) {
    if (isJsonOnly && !looksLikeJson) continue
    const match = pattern.exec(isJsonOnly ? blankStrings(text) : text)
    if (match) return { offset: match.index, message }
  }
  return undefined
}

const blankStrings = (json: string): string =>
  json.replace(/"(?:[^"\\\n]|\\.)*"|#.*/g, (literal) => '"'.repeat(literal.length))
