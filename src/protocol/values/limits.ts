// The browser loads this file, so it must not import the tables.

/**
 * The per-host and cluster-wide limits of `netq set limit <name> <amount>`. The defaults are
 * generous, since they only guard against broken or malicious agents. `of` and `unit` appear in JSON output.
 */
export const LIMIT_DEFINITIONS = {
  /** Deleting a whole table, as an empty full sync does, blocks the master for 4 µs per row. */
  rows: { label: 'Rows per node', amount: 250_000, of: 'a host', unit: '' },
  tables: { label: 'Tables per node', amount: 64, of: 'a host', unit: '' },
  /** Redis memory used by the host's rows. */
  mebibytes: { label: 'Memory per node, in MiB', amount: 256, of: 'a host', unit: '' },
  /** Allows a burst of one minute's worth. A row counts once per KiB. */
  changes: { label: 'Changes per node and second', amount: 10_000, of: 'a host', unit: 'a second' },
  hosts: { label: 'Nodes in the cluster', amount: 5000, of: 'all', unit: '' },
  'new-hosts': { label: 'New nodes per minute', amount: 200, of: 'all', unit: 'a minute' },
  /** The retention of the change log, if memory allows. */
  'log-minutes': { label: 'Minutes of change log, at least', amount: 30, of: 'all', unit: '' },
  /** The retention of the history on each server, if disk space allows. */
  'past-days': { label: 'Days of history', amount: 30, of: 'all', unit: '' },
  /** The size of the history. It is also capped at a third of the disk, which is usually less. */
  'past-gigabytes': { label: 'Gigabytes of history', amount: 3000, of: 'all', unit: '' },
  /** The audit log's retention if `past-days` is shorter. No configuration file or restore can lower it. */
  'audit-days': { label: 'Days of audit log', amount: 30, of: 'all', unit: '' },
} as const

export type LimitName = keyof typeof LIMIT_DEFINITIONS
export const limitNames = Object.keys(LIMIT_DEFINITIONS) as readonly LimitName[]
export const MAX_LIMIT_VALUE = 1_000_000_000

const SCOPE_LABELS = { 'a host': 'per host', all: 'cluster-wide' } as const
export const formatLimitScope = (name: LimitName) => SCOPE_LABELS[LIMIT_DEFINITIONS[name].of]

/** The CLI spelling of a limit: `past-days`, the stored and sent name, is typed as `history-days`. */
export const toLimitCliName = (name: string) => name.replace(/^past-/, 'history-')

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
