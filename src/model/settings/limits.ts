import { visibleTableTitles } from '../../tables/index.ts'

/**
 * What one host may have, and all together: netq config ts set limit <name> <amount>. Generous: they are
 * there for what is broken, or made to harm.
 */
export const LIMITS = {
  /**
   * To delete a table at once, as an empty reading does, takes the master 4 us a row, in which it does
   * nothing else.
   */
  rows: { amount: 250_000, of: 'a host', unit: '' },
  tables: { amount: 64, of: 'a host', unit: '' },
  /** What its rows take in the memory of Redis. */
  mebibytes: { amount: 256, of: 'a host', unit: '' },
  /** A minute of them at once; a row longer than 1 KiB counts as one for each. */
  changes: { amount: 10_000, of: 'a host', unit: 'a second' },
  hosts: { amount: 5000, of: 'all', unit: '' },
  'new-hosts': { amount: 200, of: 'all', unit: 'a minute' },
  /** So far back the log reaches, as long as there is any room. */
  'log-minutes': { amount: 30, of: 'all', unit: '' },
  /** For so long the past is kept on each server, as far as its disk has room. */
  'past-days': { amount: 30, of: 'all', unit: '' },
  /** So much of its disk it takes; a third of that is the most, and less than this on nearly every server. */
  'past-gigabytes': { amount: 3000, of: 'all', unit: '' },
} as const

export type LimitName = keyof typeof LIMITS
export const limitNames = Object.keys(LIMITS) as readonly LimitName[]
export const MAX_LIMIT_VALUE = 1_000_000_000

const SCOPE_LABELS = { 'a host': 'per host', all: 'cluster-wide' } as const
export const formatLimitScope = (name: LimitName) => SCOPE_LABELS[LIMITS[name].of]

/** The CLI spelling of a limit: `past-days` is stored and sent under that name, and typed as `history-days`. */
export const toLimitLabel = (name: string) => name.replace(/^past-/, 'history-')

/** What stands behind its amount. */
export const formatLimitUnit = (name: LimitName) => (LIMITS[name].unit === '' ? '' : ` ${LIMITS[name].unit}`)

/** Of whom each is, for the help. */
export const LIMITS_HELP_TEXT = (['a host', 'all'] as const)
  .map((of) => {
    const names = limitNames.filter((name) => LIMITS[name].of === of)
    return `${SCOPE_LABELS[of]}: ${names.map((name) => toLimitLabel(name) + formatLimitUnit(name)).join(', ')}`
  })
  .join('; ')

/** The tables, as operators call them. */
export const historyTableNames = visibleTableTitles

/** Those that a table can have for itself. */
export const PER_TABLE_LIMITS = ['past-days', 'past-gigabytes'] as const satisfies readonly LimitName[]

/**
 * What the master is asked for; without an amount the limit is that of the software again, or of a table that
 * of all.
 */
export interface LimitEdit {
  readonly name: LimitName
  readonly amount?: number
  /** As operators call it. */
  readonly table?: string
}

/** Under which name the store has a limit. */
export const toLimitField = ({ name, table }: Pick<LimitEdit, 'name' | 'table'>) =>
  table === undefined ? name : `${name}:${table}`

/** The limits of single tables that are set. */
export function parseTableLimits(
  overrides: LimitOverrides,
): { name: LimitName; table: string; amount: number }[] {
  return Object.entries(overrides).flatMap(([field, amount]) => {
    const [, name, table] = /^([\w-]+):(.+)$/.exec(field) ?? []
    const known = limitNames.find((candidate) => candidate === name)
    return known && table !== undefined ? [{ name: known, table, amount: Number(amount) }] : []
  })
}

/** The limits that are set, by their names in the store. */
export type LimitOverrides = Readonly<Record<string, string>>

/** For so long the past of a table is kept, in days. */
export const resolveHistoryDays = (overrides: LimitOverrides, table: string) =>
  Number(overrides[toLimitField({ name: 'past-days', table })] ?? resolveLimits(overrides)['past-days'])

/** So much of it is kept, in bytes; undefined: as much as there is room. */
export function resolveHistoryBytes(overrides: LimitOverrides, table: string): number | undefined {
  const gigabytes = overrides[toLimitField({ name: 'past-gigabytes', table })]
  return gigabytes === undefined ? undefined : Number(gigabytes) * BYTES_PER_GB
}

export const BYTES_PER_GB = 1e9

/** The limits as they are, each by its name. @param overrides as the store has it: what an operator has set */
export function resolveLimits(overrides: LimitOverrides): Readonly<Record<LimitName, number>> {
  const of = (name: LimitName) => Number(overrides[name] ?? LIMITS[name].amount)
  return Object.fromEntries(limitNames.map((name) => [name, of(name)])) as Record<LimitName, number>
}
