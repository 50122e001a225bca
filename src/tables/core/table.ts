/** Rows are flat except for string lists, so two rows are equal exactly when their JSON text is. */
export type FieldValue = string | number | boolean | readonly string[] | null

/** A `list` is a list of strings. */
export type FieldType = 'text' | 'integer' | 'boolean' | 'list'

/**
 * How a value reads, where its type does not say. Three apply to seconds since the epoch: `age` is shown as
 * the time ago, `uptime` as the time since, and `time` as a date and time. `measurement` has its unit in the
 * field `unit`. `count` and `hops` summarize a list.
 */
export type FieldFormat =
  | ('age' | 'uptime' | 'time')
  | ('days' | 'seconds' | 'milliseconds' | 'milliseconds-at-most')
  | ('bytes' | 'gigabytes' | 'bits-per-second' | 'megabits-per-second')
  | ('percent' | 'at-least' | 'measurement')
  | ('alert-id' | 'count' | 'hops')

/** A row as the agent builds it and the store holds it: camelCase fields in declared order. */
export type Row = Readonly<Record<string, FieldValue>>

/** A row read from the store. Times are milliseconds since the epoch. */
export interface StoredRow {
  readonly hostname: string
  readonly row: Row
  /**
   * The time the agent saw the change, corrected to the master's clock by the agent's skew at the time of
   * receipt. It can be much earlier than `serverTime`, because agents spool changes during an outage.
   */
  readonly agentTime: number
  /** The time the master received the change. */
  readonly serverTime: number
}

/** The arguments of a query, keyed by their names in the usage line. A bare keyword is `true`. */
export type QueryArguments = Readonly<Record<string, string | true>>

export interface Column {
  readonly header: string
  /** The field that holds the cell's value. Defaults to the header in camelCase. */
  readonly field?: string
  /** All the fields that the cell combines, in order and including its own. */
  readonly parts?: readonly string[]
  /** What an empty value means, if more than that there is none. */
  readonly placeholder?: string
  /** @param now the reference time for ages, in milliseconds since the epoch */
  cell(stored: StoredRow, now: number): string
}

/** Declares a query. The CLI grammar, help and completion are derived from it. */
export interface QuerySpec {
  /** The name in requests, matching `[a-z][a-z0-9-]*`. It must stay stable even if `usage` changes. */
  readonly name: string
  /** The usage line after `netq [<hostname>] `, e.g. `show lldp [<interface>] [count] [json]`. */
  readonly usage: string
  readonly summary: string
  /** The usage line that the REST parameters derive from, if it differs. */
  readonly restUsage?: string
  /** Defaults to `now`. Except in SQL, `around`, `changes`, `explain` and `against` imply `past`. */
  readonly queryClass?: QueryQueueClass
  /** A query of the class `past` that answers from the store while the history is unavailable. */
  readonly worksWithoutHistory?: true
}

/**
 * Each class has its own queue, so that slow history (`past`), cross-host (`compared`) and SQL (`queried`)
 * queries do not delay live ones (`now`). The checks behind alerts (`continuous`) delay none of them.
 * `topology` has a thread for its cache, so that open consoles neither wait for a check nor delay one.
 */
export type QueryQueueClass = 'now' | 'past' | 'compared' | 'queried' | 'continuous' | 'topology'

/** A `show` query over the rows of one table. */
export interface TableQuerySpec extends QuerySpec {
  readonly columns: readonly Column[]
  /** The columns for `changes`, if `columns` need rows of other tables or hosts. */
  readonly changeColumns?: readonly Column[]
  /** Parses the arguments and returns the row predicate. Throws on an invalid argument. */
  filter?(args: QueryArguments): (stored: StoredRow) => boolean
  /**
   * Returns the canonical values of the table's indexed field that a matching row can have, or undefined if
   * the arguments do not narrow them. `filter` still decides.
   */
  lookup?(args: QueryArguments): readonly string[] | undefined
  /**
   * The arguments that filter only on key fields other than the indexed one. Given no others, `filter` must
   * treat all values of one kind alike, so that the index can count rows without reading them.
   */
  readonly groupArguments?: readonly string[]
  /** Reduces each row to the requested part, such as the ports of one VLAN. */
  project?(args: QueryArguments): (stored: StoredRow) => StoredRow
  /**
   * Tables with the same keys whose fields are merged into these rows, typically fields that change too often
   * to be stored here. They do not affect `Last Changed`. A row with several matches is shown once per match.
   */
  readonly joins?: readonly Table[]
  /** Orders the rows of a host, after any join, instead of their key. Compared in natural order. */
  sortKey?(row: Row): string
  /** Text fields computed from all hosts' rows, such as a neighbor's hostname. Filters cannot use them. */
  readonly derived?: {
    readonly fields: readonly string[]
    compute(allRows: readonly StoredRow[]): (stored: StoredRow) => Row
  }
  /** Alternative column sets, keyed by the keyword that selects them. */
  readonly views?: Readonly<Record<string, Pick<TableQuerySpec, 'columns' | 'joins'>>>
}

/** Returns the query spec with the view that the arguments select applied. */
export function applyQueryView(spec: TableQuerySpec, args: QueryArguments): TableQuerySpec {
  const keyword = Object.keys(spec.views ?? {}).find((name) => args[name] === true)
  return keyword === undefined ? spec : { ...spec, ...spec.views![keyword] }
}

/** A row change. An added row has no `before`, and a removed row has no `after`. */
export interface TableChange {
  readonly hostname: string
  readonly before?: Row
  readonly after?: Row
}

/** Returns true for an update that changes no fields but these. */
export function changesOnly({ before, after }: TableChange, fields: readonly string[]): boolean {
  if (!before || !after) return false
  return Object.keys({ ...before, ...after }).every(
    (field) => fields.includes(field) || JSON.stringify(before[field]) === JSON.stringify(after[field]),
  )
}

/** The values that a notifier filter can match in `type`. */
export const EVENT_TYPES = [
  'Link',
  'BgpSession',
  'Port',
  'Services',
  'Temp',
  'Fan',
  'PSU',
  'NTP',
  'STP',
  'OSPF',
  'ISIS',
  'RIP',
  'BFD',
  'EVPN',
  'ClagSession',
  'VRRP',
  'Agent',
  'Cluster',
  'Validation',
  'Alert',
  'Tunnel',
] as const
export type EventType = (typeof EVENT_TYPES)[number]

/**
 * Marks the events that the notifier treats specially. A `lasting-state` is any other problem of the servers
 * or of a validation that holds until its recovery.
 */
export type EventKind = 'server-status' | 'write-outage' | 'throttling' | 'lasting-state' | 'lost-changes'

/** An event derived from a row change, before it has an ID and a time. */
export interface EventDraft {
  readonly type: EventType
  readonly kind?: EventKind
  readonly severity: 'INFO' | 'WARNING' | 'ERROR' | 'CRITICAL'
  /** A single line, e.g. `LINK: leaf01 swp5: state changed from up to down`. */
  readonly message: string
  /** The affected object on the host, e.g. `swp5`. */
  readonly about: string
  /** Set if the event resolves an earlier problem. */
  readonly recovers?: true
  /** Set for a step of a planned change, which goes to syslog only. */
  readonly isPlanned?: true
}

/**
 * The schema, queries and events of a network table. The agent's `LinuxTableDefinition` adds its collection.
 */
export interface Table {
  /** The name in the store, in `Matching <name> records:` and in JSON output. Matches `[a-z][a-z0-9-]*`. */
  readonly name: string
  /** Replaces `name` in output when several tables appear as one to operators. */
  readonly title?: string
  /** The field names in row order. Every row has exactly these fields. */
  readonly fields: readonly string[]
  /** The fields that are not strings, by type. Any field may be null. */
  readonly types?: Readonly<Partial<Record<Exclude<FieldType, 'text'>, readonly string[]>>>
  /** The units and other formats of fields, for clients that display them. */
  readonly formats?: Readonly<Record<string, FieldFormat>>
  /** Rare marks for the network model. A row has one only if it is true, so a new one rewrites no table. */
  readonly flags?: readonly string[]
  /** Fields that SQL omits, because they would change the columns of a released `select *`. */
  readonly omittedFromSql?: readonly string[]
  /** The fields that identify a row on its host. */
  readonly keys: readonly string[]
  /** Set if the table can have many rows. The agent sends its changes in slices, between other tables. */
  readonly isLarge?: true
  /** Set if only checks and traces read it. SQL, REST and metrics omit it. */
  readonly isInternal?: true
  /** Lets queries find and count rows without a scan. */
  readonly index?: TableIndexSpec
  /** The largest difference, per field, that is not a change. For timestamps computed from rounded ages. */
  readonly tolerances?: Readonly<Record<string, number>>
  readonly shows: readonly TableQuerySpec[]
  /** Names a row for operators, if its key is unsuitable. */
  displayName?(row: Row): string
  /** Returns true if only a counter or a measurement moved, for which `netq diff` does not exit with 1. */
  isMeasurementChange?(change: TableChange): boolean
  /** Derives the event for a row change, if any. Must be pure and tolerate missing or mistyped fields. */
  toEvent?(change: TableChange): EventDraft | undefined
}

export interface TableIndexSpec {
  /** A text field among the table's keys. */
  readonly field: string
  /** Returns the kind of a value, such as its IP version, or undefined unless the text is canonical. */
  classify(value: string): string | undefined
}

export type IndexedTable = Table & { readonly index: TableIndexSpec }

export function getFieldType({ types = {} }: Table, field: string): FieldType {
  return (['integer', 'boolean', 'list'] as const).find((type) => types[type]?.includes(field)) ?? 'text'
}

/** Joins a row's key fields with spaces. Control characters are replaced, including tabs and newlines. */
export function formatRowKey(table: Table, row: Row): string {
  const { keys } = table
  let key = String(row[keys[0]!] ?? '')
  for (let i = 1; i < keys.length; i++) key += ` ${row[keys[i]!] ?? ''}`
  return /[\x00-\x1f]/.test(key) ? key.replace(/[\x00-\x1f]/g, '?') : key
}

/** Returns the items of a list field; none if an agent sent anything else. */
export const toListItems = (value: FieldValue | undefined) => (Array.isArray(value) ? value.map(String) : [])
