/** Building blocks of the generated pages. Each function returns a block of Markdown. */

const COLUMNS = 110

/** Joins the blocks of a page under its title. */
export function page(title: string, ...blocks: readonly (string | readonly string[])[]): string {
  const notice = '<!-- Do not edit: `npm run docs` generates this page from scripts/docs. -->'
  return `${[`# ${title}`, notice, ...blocks.flat()].filter((block) => block !== '').join('\n\n')}\n`
}

/** Reflows Markdown paragraphs, which are separated by empty lines. */
export function prose(markdown: string): string {
  const paragraphs = markdown.trim().split(/\n\s*\n/)
  return paragraphs.map((paragraph) => wrap(splitWords(paragraph), '', '')).join('\n\n')
}

export const bullets = (items: readonly string[]) =>
  items.map((item) => wrap(splitWords(item), '- ', '  ')).join('\n')

/** A code span or a link counts as one word, so that it stays on one line. */
const splitWords = (text: string) => text.replace(/\s+/g, ' ').match(/(?:`[^`]*`|\[[^\]]*\]\(|\S)+/g) ?? []

/** Fills lines with words. `first` starts the first line, and `indent` the others. */
export function wrap(words: readonly string[], first: string, indent: string, columns = COLUMNS): string {
  const lines = [first + (words[0] ?? '')]
  for (const word of words.slice(1)) {
    if (lines.at(-1)!.length + 1 + word.length > columns) lines.push(indent + word)
    else lines[lines.length - 1] += ` ${word}`
  }
  return lines.join('\n')
}

export function table(headers: readonly string[], rows: readonly (readonly string[])[]): string {
  const formatRow = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replace(/\s+/g, ' ').replaceAll('|', '\\|')).join(' | ')} |`
  return [formatRow(headers), `|${'---|'.repeat(headers.length)}`, ...rows.map(formatRow)].join('\n')
}

export const codeBlock = (language: string, text: string) => `\`\`\`${language}\n${text.trim()}\n\`\`\``

export const code = (text: string) => `\`${text}\``

export const codeList = (items: readonly string[]) => items.map(code).join(', ')

/** Escapes the product's plain text, except in the code spans that it already has. */
export const escapeText = (text: string) =>
  text.replace(/`[^`]*`|[<*]/g, (match) => (match.length === 1 ? `\\${match}` : match))

/** Turns a fragment of help text into a sentence. */
export function toSentence(text: string): string {
  const capitalized = text.startsWith('containerd') ? text : text.charAt(0).toUpperCase() + text.slice(1)
  return escapeText(capitalized.endsWith('.') ? capitalized : `${capitalized}.`)
}

/** Returns the anchor that GitHub derives from a heading. */
export const toAnchor = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-')

export const linkToHeading = (heading: string) => `[${heading}](#${toAnchor(heading)})`

/**
 * Puts each item into the first section whose pattern matches its name.
 * @throws if an item matches none, so that a new declaration cannot be left out of its page
 */
export function assignToSections<Section extends { readonly pattern: RegExp }, Item>(
  sections: readonly Section[],
  items: readonly Item[],
  getName: (item: Item) => string,
): (Section & { readonly items: readonly Item[] })[] {
  const bySection = Map.groupBy(items, (item) => {
    const section = sections.find(({ pattern }) => pattern.test(getName(item)))
    if (!section) throw new Error(`No section in scripts/docs matches "${getName(item)}". Extend a pattern.`)
    return section
  })
  return sections.map((section) => ({ ...section, items: bySection.get(section) ?? [] }))
}

/** @throws unless the written descriptions cover exactly the names that the product declares */
export function requireDescriptions(
  subject: string,
  declared: readonly string[],
  described: readonly string[],
): void {
  const missing = declared.filter((name) => !described.includes(name))
  const obsolete = described.filter((name) => !declared.includes(name))
  const problems = [
    ...missing.map((name) => `Describe the ${subject} ${name} in scripts/docs.`),
    ...obsolete.map((name) => `The ${subject} ${name} does not exist. Remove it from scripts/docs.`),
  ]
  if (problems.length > 0) throw new Error([...new Set(problems)].join('\n'))
}
