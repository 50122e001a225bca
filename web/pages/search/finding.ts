import type { AlertSubject } from '../../lib/alert-subjects.ts'
import type { InterfaceRef, SearchReader } from './reader.ts'

export interface Link {
  readonly text: string
  readonly path: string
  readonly params: Readonly<Record<string, string>>
  /** The console of another site. */
  readonly origin?: string | undefined
}

/** Text with links. */
export type Phrase = readonly (string | Link)[]
type PhrasePart = string | number | Link | Phrase

export interface Answer {
  /** Undefined for a plain fact: a location says nothing about health. */
  readonly level?: 'warning' | 'bad' | 'unknown' | undefined
  readonly headline: Phrase
  readonly details: readonly Phrase[]
}

/** Rows that support an answer, the most relevant first. */
export interface Evidence {
  readonly title: string
  readonly headers: readonly string[]
  readonly rows: readonly (readonly PhrasePart[])[]
  /** The page with the complete table. Rows of several sites have none. */
  readonly source?: Link | undefined
}

export interface HistoryEntry {
  /** Epoch milliseconds. */
  readonly time: number
  readonly text: Phrase
  /** `initial` is the state at the start of the range. `replaced` ended an earlier state. */
  readonly kind: 'initial' | 'added' | 'replaced'
}

/** The result of a search. Without answers, the object was not seen at the selected time. */
export interface Finding {
  readonly answers: readonly Answer[]
  readonly evidence: readonly Evidence[]
  readonly links: readonly Link[]
  /** What was found, for the alerts about it. */
  readonly subjects?: readonly AlertSubject[]
  /** @param reader one that has a time range */
  readonly readHistory: (reader: SearchReader) => Promise<HistoryEntry[]>
}

export const toPhrase = (part: PhrasePart): Phrase =>
  [part].flat().map((item) => (typeof item === 'number' ? String(item) : item))

/** A template tag that keeps the links in its values. */
export const phrase = (strings: TemplateStringsArray, ...values: PhrasePart[]): Phrase =>
  strings.flatMap((text, i) => [text, ...toPhrase(values[i] ?? [])]).filter((part) => part !== '')

export const joinPhrases = (parts: readonly PhrasePart[], separator = ', '): Phrase =>
  parts
    .map(toPhrase)
    .filter((part) => part.some((item) => item !== ''))
    .flatMap((part, i) => (i === 0 ? part : [separator, ...part]))

/** Lists a few items, as in `a, b, c and 7 more`. */
export function listPhrases(parts: readonly PhrasePart[], max = 4): Phrase {
  const shown = parts.length > max ? [...parts.slice(0, max - 1), `${parts.length - max + 1} more`] : parts
  return joinPhrases([joinPhrases(shown.slice(0, -1)), shown.at(-1) ?? ''], ' and ')
}

export const linkHost = (hostname: string): Link => ({ text: hostname, path: '/node', params: { hostname } })

export const linkPort = ({ hostname, interface: name }: InterfaceRef): Link => ({
  text: `${hostname} ${name}`,
  path: '/node',
  params: { hostname, interface: name },
})

export const toPortSubject = ({ hostname, interface: name }: InterfaceRef): AlertSubject => ({
  kind: 'port',
  hostname,
  interface: name,
})

export const linkSearch = (q: string, text = q): Link => ({ text, path: '/search', params: { q } })

export const linkQuery = (query: string, params: Link['params'], text = 'Open table'): Link => ({
  text,
  path: `/network/${query}`,
  params,
})

export const listUnique = <T>(items: readonly T[]): T[] => [...new Set(items)]
