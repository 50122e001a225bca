import type { QueryArguments } from '../../tables/core/table.ts'

/** The forms of output besides text and JSON. A query offers one by naming it as an alternative to `json`. */
export const DOCUMENT_FORMATS = {
  csv: { title: 'CSV', mediaType: 'text/csv' },
  markdown: { title: 'Markdown', mediaType: 'text/markdown' },
  junit: { title: 'JUnit XML', mediaType: 'application/xml' },
} as const

export type DocumentFormat = keyof typeof DOCUMENT_FORMATS

const FORMAT_NAMES = Object.keys(DOCUMENT_FORMATS) as DocumentFormat[]

export const listDocumentFormats = (usage: string): DocumentFormat[] =>
  FORMAT_NAMES.filter((name) => usage.includes(`|${name}`))

export const findDocumentFormat = (args: QueryArguments): DocumentFormat | undefined =>
  FORMAT_NAMES.find((name) => args[name] === true)
