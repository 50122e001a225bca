/** Formats GitHub Flavored Markdown. Each block ends with a newline; join blocks with another. */

import { toPrintable } from './table.ts'

/** Makes untrusted text one line that renders as typed: no emphasis, link, HTML, list or table cell. */
export function escapeMarkdown(text: string): string {
  return toPrintable(text.replace(/[\t\r\n]+/g, ' ').trim())
    .replace(/[\\`*_[\]<|~&#$@]|^[-+=>]|:(?=\/\/)|(?<=www)\./gi, '\\$&')
    .replace(/^(\d+)([.)])(?= |$)/, '$1\\$2')
}

export const formatMarkdownHeading = (level: number, text: string): string =>
  `${'#'.repeat(level)} ${escapeMarkdown(text)}\n`

export const formatMarkdownList = (items: readonly string[]): string =>
  items.map((item) => `- ${escapeMarkdown(item)}\n`).join('')

/** Escapes every header and cell. */
export function formatMarkdownTable(
  headers: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const formatRow = (cells: readonly string[]) => `| ${cells.map(escapeMarkdown).join(' | ')} |\n`
  return `${formatRow(headers)}|${'---|'.repeat(headers.length)}\n${rows.map(formatRow).join('')}`
}

/** The fence is longer than any run of backticks in the text, so the text cannot close it. */
export function formatMarkdownCode(text: string, language = ''): string {
  const longestRun = (text.match(/`+/g) ?? []).reduce((max, { length }) => Math.max(max, length), 2)
  const fence = '`'.repeat(longestRun + 1)
  const lines = text.replace(/\r?\n$/, '').split(/\r?\n/)
  const body = lines.map((line) => line.split('\t').map(toPrintable).join('\t')).join('\n')
  return `${fence}${language}\n${body}\n${fence}\n`
}
