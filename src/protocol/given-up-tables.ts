/** The tables that a host gives up at a limit of rows or memory. See src/store/lua/README.md. */

import { z } from 'zod'
import { parseQuotaReason, type QuotaViolation, quotaReasons } from './messages/quota-reasons.ts'

/**
 * A row takes at most this multiple of its key and text in Redis, plus the overhead. The master scales this
 * estimate to what it has measured of a given-up table.
 */
export const ROW_MEMORY_FACTOR = 1.25
export const ROW_OVERHEAD_BYTES = 128

/** What the master tells an agent that has given up tables. */
export interface GivenUpNotice {
  readonly tables: readonly string[]
  /** The room that the other tables leave within the host's quotas. */
  readonly freeRows: number
  readonly freeBytes: number
  /** By table, the share of the estimated memory that its rows count for. It is 1 until they are measured. */
  readonly scales?: ReadonlyMap<string, number>
}

/** A table that is or was given up. Times are in epoch milliseconds, by the master's clock. */
export interface TableGap {
  readonly table: string
  readonly limitation: QuotaViolation['limitation']
  /** The store had all changes of the table up to this time. */
  readonly from: number
  /** When the table was given up. */
  readonly since: number
  /** When a full sync brought it back. */
  readonly repairedAt?: number
}

const gapsByTableSchema = z.record(
  z.string(),
  z.object({
    code: z.string(),
    limit: z.number(),
    from: z.number(),
    since: z.number(),
    repairedAt: z.number().exactOptional(),
  }),
)

/** Parses "<rows> <bytes> <table>[:<scale in thousandths>]...". */
export function parseGivenUpNotice(text = ''): GivenUpNotice | undefined {
  const [, rows, bytes, names] = /^(\d{1,16}) (\d{1,16}) ([a-z][a-z0-9 :-]{0,4095})$/.exec(text) ?? []
  if (names === undefined) return undefined
  const entries = names.split(' ').map((word) => word.split(':'))
  const scales = new Map(entries.map(([name = '', scale]) => [name, Number(scale) / 1000 || 1]))
  return { tables: [...scales.keys()], freeRows: Number(rows), freeBytes: Number(bytes), scales }
}

/** Parses a host's fields `given-up` and `table-gaps`, oldest gap first. */
export function parseTableGaps(givenUp?: string, ended?: string): TableGap[] {
  if (givenUp === undefined && ended === undefined) return []
  return [JSON.parse(ended ?? '{}'), JSON.parse(givenUp ?? '{}').tables]
    .flatMap((gaps) => Object.entries(gapsByTableSchema.safeParse(gaps).data ?? {}))
    .flatMap(([table, { code, limit, ...times }]) => {
      const limitation = parseQuotaReason(code, limit)
      return limitation ? { table, limitation, ...times } : []
    })
    .sort((a, b) => a.since - b.since || a.table.localeCompare(b.table))
}

/** Returns the tables that are given up at present. */
export const listGivenUp = ({ tableGaps = [] }: { readonly tableGaps?: readonly TableGap[] }): TableGap[] =>
  tableGaps.filter(({ repairedAt }) => repairedAt === undefined)

/** Says why a table is unknown, as a lowercase clause. */
export const explainTableGap = ({ limitation }: TableGap): string =>
  `the node gave it up because ${quotaReasons.format(limitation)}`
