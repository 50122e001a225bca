import type { ConfigIssue } from '../../../base/config/config-error.ts'
import type { ExpectedCable } from '../../../settings/blueprint/schema.ts'

export const EXAMPLE_EDGE = '"leaf01":"swp51" -- "spine01":"swp1"'

export interface LocatedLink {
  readonly cable: ExpectedCable
  /** The link has matching options of its own, not only those of its graph. */
  readonly hasOwnOptions: boolean
  /** Creates an issue at this link's position in the file. */
  toIssue(message: string): ConfigIssue
}

/** The content of a blueprint file, before its links are compared with each other. */
export interface ParsedLinks {
  readonly links: LocatedLink[]
  readonly issues: ConfigIssue[]
  /** Mistakes that do not affect which cables the file lists. */
  readonly warnings: ConfigIssue[]
  /** The number of ports that the file declares as unconnected, or as leaving the simulation. */
  skippedPorts: number
}

const MAX_QUOTED_CHARS = 120

/** Quotes a part of the file for a message, on one line. */
export function quoteSource(text: string): string {
  const line = text.trim().replace(/[\s\p{Cc}]+/gu, ' ')
  return `\`${line.length > MAX_QUOTED_CHARS ? `${line.slice(0, MAX_QUOTED_CHARS)}...` : line}\``
}

export function quoteLineAt(text: string, offset: number): string {
  const end = text.indexOf('\n', offset)
  return quoteSource(text.slice(text.lastIndexOf('\n', offset - 1) + 1, end === -1 ? undefined : end))
}
