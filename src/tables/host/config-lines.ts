import { createHash } from 'node:crypto'
import { SECTION_SEPARATOR } from './config.ts'

const MAX_LINES_PER_SOURCE = 5000
/** Together these fit in a row key. */
const MAX_SECTION_BYTES = 250
const MAX_LINE_BYTES = 700

/** A line of configuration, with secrets masked. A line that opens a section is followed by its lines. */
export interface ConfigLine {
  /** The lines that open the enclosing sections, outermost first. */
  readonly context: readonly string[]
  readonly text: string
}

export interface KeyedLine {
  readonly section: string
  readonly line: string
}

/** Applies the size limits, and numbers the repetitions of a line within its section. */
export function toKeyedLines(lines: readonly ConfigLine[]): KeyedLine[] {
  const counts = new Map<string, number>()
  const keyed = lines.slice(0, MAX_LINES_PER_SOURCE).map(({ context, text }) => {
    const section = shorten(context.join(SECTION_SEPARATOR), MAX_SECTION_BYTES)
    const line = shorten(text, MAX_LINE_BYTES)
    const count = (counts.get(`${section}\n${line}`) ?? 0) + 1
    counts.set(`${section}\n${line}`, count)
    return { section, line: count === 1 ? line : `${line} # ${count}` }
  })
  if (lines.length <= MAX_LINES_PER_SOURCE) return keyed
  return [...keyed, { section: '', line: `! only the first ${MAX_LINES_PER_SOURCE} lines are collected` }]
}

/** A digest replaces the end of a long text, so that an edit there is still a change. */
function shorten(text: string, maxBytes: number): string {
  if (Buffer.byteLength(text) <= maxBytes) return text
  const digest = createHash('sha256').update(text).digest('hex').slice(0, 8)
  return `${Buffer.from(text).toString('utf8', 0, maxBytes)}... (${digest})`
}
