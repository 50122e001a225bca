import { queryableTableTitles } from '../../tables/index.ts'
import { LIMIT_DEFINITIONS, toLimitCliName } from './definitions.ts'

export type LimitName = keyof typeof LIMIT_DEFINITIONS
export const limitNames = Object.keys(LIMIT_DEFINITIONS) as readonly LimitName[]
export const MAX_LIMIT_VALUE = 1_000_000_000

const SCOPE_LABELS = { 'a host': 'per host', all: 'cluster-wide' } as const
export const formatLimitScope = (name: LimitName) => SCOPE_LABELS[LIMIT_DEFINITIONS[name].of]

/** Returns the unit with a leading space, or '' if the limit has none. */
export const formatLimitUnit = (name: LimitName) =>
  LIMIT_DEFINITIONS[name].unit === '' ? '' : ` ${LIMIT_DEFINITIONS[name].unit}`

/** Lists the limits by scope, for the CLI help. */
export const LIMITS_HELP_TEXT = (['a host', 'all'] as const)
  .map((scope) => {
    const names = limitNames.filter((name) => LIMIT_DEFINITIONS[name].of === scope)
    return `${SCOPE_LABELS[scope]}: ${names.map((name) => toLimitCliName(name) + formatLimitUnit(name)).join(', ')}`
  })
  .join('; ')

/** The user-facing names of the tables that have history. */
export const historyTableNames = queryableTableTitles

export const PER_TABLE_LIMITS = ['past-days', 'past-gigabytes'] as const satisfies readonly LimitName[]

/** A limit change. Without `amount` it restores the default, or for a table the global value. */
export interface LimitEdit {
  readonly name: LimitName
  readonly amount?: number
  /** The user-facing table name. */
  readonly table?: string
}

/** Returns the hash field in which the store keeps a limit. */
export const toLimitHashField = ({ name, table }: Pick<LimitEdit, 'name' | 'table'>) =>
  table === undefined ? name : `${name}:${table}`

export function parseTableLimits(overrides: LimitOverrides): Required<LimitEdit>[] {
  return Object.entries(overrides).flatMap(([field, amount]) => {
    const [, name, table] = /^([\w-]+):(.+)$/.exec(field) ?? []
    const limit = limitNames.find((candidate) => candidate === name)
    return limit && table !== undefined ? [{ name: limit, table, amount: Number(amount) }] : []
  })
}

/** The limits that operators have set, by hash field. */
export type LimitOverrides = Readonly<Record<string, string>>

/** Returns a table's history retention in days. */
export const resolveHistoryDays = (overrides: LimitOverrides, table: string) =>
  Number(overrides[toLimitHashField({ name: 'past-days', table })] ?? resolveLimits(overrides)['past-days'])

/** Returns a table's history size limit, or undefined if it has none of its own. */
export function resolveHistoryBytes(overrides: LimitOverrides, table: string): number | undefined {
  const gigabytes = overrides[toLimitHashField({ name: 'past-gigabytes', table })]
  return gigabytes === undefined ? undefined : Number(gigabytes) * BYTES_PER_GB
}

export const BYTES_PER_GB = 1e9

/** Returns the effective limits: the overrides, or else the defaults. */
export function resolveLimits(overrides: LimitOverrides): Readonly<Record<LimitName, number>> {
  const resolve = (name: LimitName) => Number(overrides[name] ?? LIMIT_DEFINITIONS[name].amount)
  return Object.fromEntries(limitNames.map((name) => [name, resolve(name)])) as Record<LimitName, number>
}
