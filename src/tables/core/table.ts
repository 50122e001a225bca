/**
 * What a network table is. One declaration a table: the agent collects by it, the store keeps its rows,
 * `netq show` takes its grammar, filters and columns from it. A new `show X` is one file here and one
 * fixture.
 *
 * Nothing in this folder imports anything above it: a declaration is data and pure functions.
 */

/** An object of a program's JSON output, not looked into yet. */
export type JsonObject = Readonly<Record<string, unknown>>

/** A value of a field. Rows are flat but for lists, so that equality is equality of their JSON text. */
export type FieldValue = string | number | boolean | readonly string[] | null

/** What the values of a field are; a list is one of texts. */
export type FieldType = 'text' | 'integer' | 'boolean' | 'list'

/** A row as the agent makes it and the store keeps it: fields by their camelCase name, in declared order. */
export type Row = Readonly<Record<string, FieldValue>>

/** A row as it comes back from the store, for one host. Times are milliseconds since the epoch. */
export interface StoredRow {
  readonly hostname: string
  readonly row: Row
  /**
   * When the agent saw the change, by the master's clock: not when the master was told, as after an outage
   * the agents send what they had spooled, and a link that went down 40 minutes ago has not changed just now.
   * The store corrects it by the agent's skew of that moment.
   */
  readonly agentTime: number
  /** When the master took it, by the master's clock. */
  readonly serverTime: number
}

/** Objects of which the kernel says by itself when one changes, and how it is now. */
export type KernelObjectKind = 'ipv4-route' | 'ipv6-route' | 'neighbor' | 'fdb'

/** What the kernel says of one object. */
export interface KernelEvent {
  readonly kind: KernelObjectKind
  /** `replaced`: it takes the place of one that the kernel takes for the same. */
  readonly op: 'added' | 'replaced' | 'gone'
  /** As the program that lists these objects would print it; of an object that is gone, as it was. */
  readonly item: JsonObject
}

/**
 * How a table's rows follow from objects that are many and change by themselves. The agent then makes again
 * only the rows of what the kernel says has changed, and reads the whole table rarely. Sources that say what
 * they list (`Source.lists`) give the objects; the others are small and read whole.
 */
export interface IncrementalSpec {
  /** A table whose news are told first, as they are the cause. */
  readonly dependsOn?: string
  /**
   * Objects of one name make their rows together, and no others have a part in these: a route's prefix, a MAC
   * address. Undefined: no row comes of this object, and it is not kept.
   */
  groupKey(item: JsonObject, kind: KernelObjectKind): string | undefined
  /** Whether there is always room for it, however many others there are. */
  isEssential?(item: JsonObject): boolean
  /**
   * What there is under a name after the news; undefined where that does not follow from what there was: the
   * table is then read again.
   */
  applyEvent(items: readonly JsonObject[], event: KernelEvent): readonly JsonObject[] | undefined
  /**
   * What makes the rows of all objects of a name.
   * @param outputs of the table's sources in their places; those of objects are not there
   * @param allObjects all objects, where they are at hand
   */
  createRowBuilder(
    outputs: readonly (string | undefined)[],
    allObjects: readonly JsonObject[],
  ): (name: string, items: readonly JsonObject[]) => Row[]
}

/** A program that stays, and prints something whenever its daemon has news. */
export interface WatchCommand {
  readonly argv: readonly string[]
  /** Of the daemon: there while it runs. */
  readonly socket: string
}

/**
 * One program whose output a table is read from. Two tables that name the same argv share one run of it.
 * A program that is not installed is reported once and its tables are left out; that is not an error.
 */
export interface TableSource {
  readonly argv: readonly string[]
  /**
   * What of the kernel's network makes this source worth reading again when it changes: link, address, route,
   * neigh, fdb, nexthop, rule. Empty: periodic read only.
   */
  readonly triggers: readonly string[]
  /**
   * Whether the kernel tells of every change of what this prints, by the triggers. Then a periodic reading
   * every 5 minutes is enough while the kernel is heard.
   */
  readonly isEventDriven?: true
  /**
   * A table whose changes this program acts on, and how many milliseconds it takes for that. It is read then:
   * the session that a link has taken along is told soon, and after the link.
   */
  readonly dependsOn?: { readonly table: string; readonly ms: number }
  /**
   * Of a daemon that is asked on its socket: the path of the question that it answers with a line whenever
   * something changes. It is read then.
   */
  readonly eventsPath?: string
  /** What says by itself when that which this prints has changed. It is read then. */
  readonly watch?: WatchCommand
  /**
   * Periodic readings of which one runs it, default 1: for a program that costs much and whose news can wait.
   */
  readonly pollEvery?: number
  /**
   * For a table that is `followed`: it prints a list of such objects, each with a text in the `needed`
   * fields.
   */
  readonly lists?: { readonly kind: KernelObjectKind; readonly needed: readonly string[] }
}

/**
 * What a `show` command may filter and print, as the operator typed it: names are those of the usage line.
 */
export type QueryArguments = Readonly<Record<string, string | true>>

export interface Column {
  readonly header: string
  /** The cell's text. `now` (ms since the epoch) is given for ages. */
  cell(stored: StoredRow, now: number): string
}

/**
 * How a question is asked: what the command `netq [<hostname>] show ...`, its help and its completion follow
 * from.
 */
export interface QuerySpec {
  /**
   * Its name on the wires. Versions understand each other by it, so it stays when the usage changes.
   * [a-z][a-z0-9-]*
   */
  readonly name: string
  /**
   * Usage after `netq [<hostname>] `, e.g.
   * `show interfaces [<remote-interface>] [state <state>] [around <text-time>] [count] [json]`.
   */
  readonly usage: string
  readonly summary: string
  /**
   * Undefined: `now`. With `around`, `changes`, `explain` or `against` it is one of the past anyway, but for
   * SQL.
   */
  readonly queryClass?: QueryClass
}

/**
 * Questions of the past, those for which the rows of hosts are compared, and SQL may take long to answer.
 * Each kind has a lane of its own, so that nobody else waits for them.
 */
export type QueryClass = 'now' | 'past' | 'compared' | 'queried'

/** A question about the rows of a table. */
export interface TableQuerySpec extends QuerySpec {
  readonly columns: readonly Column[]
  /** The columns of what changed, where those of `columns` need the rows of other tables or hosts. */
  readonly changeColumns?: readonly Column[]
  /**
   * Reads the arguments once and returns whether a row is asked for. Without it, every row is.
   * Throws an Error with one clear sentence if an argument is not what it has to be.
   */
  filter?(args: QueryArguments): (stored: StoredRow) => boolean
  /** What of the rows is asked for, where that is not the whole: the ports of one VLAN. */
  project?(args: QueryArguments): (stored: StoredRow) => StoredRow
  /**
   * Tables that have the keys of this one, too, and whose fields complete these rows, e.g. what changes too
   * often to be part of them. When they changed last does not count. A row that several complete is shown
   * with each.
   */
  readonly joins?: readonly Table[]
  /**
   * Further fields of a row that follow from the rows of all hosts, such as whose neighbour it is. Not for
   * filters.
   */
  readonly derived?: {
    readonly fields: readonly string[]
    compute(allRows: readonly StoredRow[]): (stored: StoredRow) => Row
  }
  /** Other columns of the same rows, by the word of the usage line that asks for them. */
  readonly views?: Readonly<Record<string, Pick<TableQuerySpec, 'columns' | 'joins'>>>
}

/** A show with the columns that were asked for. */
export function selectView(spec: TableQuerySpec, args: QueryArguments): TableQuerySpec {
  const keyword = Object.keys(spec.views ?? {}).find((name) => args[name] === true)
  return keyword === undefined ? spec : { ...spec, ...spec.views![keyword] }
}

/** A row before and after a change; a row that is new or gone lacks one of them. */
export interface TableChange {
  readonly hostname: string
  readonly before?: Row
  readonly after?: Row
}

/** The kinds of things that an operator is told of: what a filter's `type` can be. */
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
  'BFD',
  'EVPN',
  'ClagSession',
  'Agent',
  'Cluster',
  'Validation',
] as const
export type EventType = (typeof EVENT_TYPES)[number]

/** What a change of a row means to an operator (notifier/channels/types.ts says more of each field). */
export interface EventDraft {
  readonly type: EventType
  readonly severity: 'INFO' | 'WARNING' | 'ERROR' | 'CRITICAL'
  /** One line, e.g. `LINK: leaf01 swp5: state changed from up to down`. */
  readonly message: string
  /** What it is about on its host, e.g. `swp5`. */
  readonly about: string
  /** The end of a trouble that an earlier change told of. */
  readonly recovers?: true
}

export interface Table {
  /**
   * The name in the store, in `Matching <name> records:` and as the key of the JSON answer. [a-z][a-z0-9-]*
   */
  readonly name: string
  /** What it is called on the screens and in JSON, where several tables are one thing to an operator. */
  readonly title?: string
  readonly sources: readonly TableSource[]
  /** Field names in the order in which rows carry them; every row has exactly these. */
  readonly fields: readonly string[]
  /** The fields that are no texts, by what they are. Any field may be null. */
  readonly types?: Readonly<Partial<Record<Exclude<FieldType, 'text'>, readonly string[]>>>
  /** The fields that identify a row on its host. */
  readonly keys: readonly string[]
  /**
   * Rows from the sources' standard outputs, in the order of `sources` (undefined: that program is not
   * installed). Throws an Error with one clear sentence if an output is not what the program is known to
   * print.
   * @param at when they were read, milliseconds since the epoch; now, if it is left out
   */
  parse(outputs: readonly (string | undefined)[], at?: number): Row[]
  /**
   * For a table that may be large: what the agent needs to make again only the rows that a change concerns.
   */
  readonly incremental?: IncrementalSpec
  /**
   * Numbers that follow from ages, such as the time of something that was 17 s ago, and by how much two of
   * them may differ that mean the same.
   */
  readonly tolerances?: Readonly<Record<string, number>>
  readonly shows: readonly TableQuerySpec[]
  /** What an operator calls the thing that a row is of, where that is not its keys. */
  displayName?(row: Row): string
  /**
   * What an operator is told of a change, if anything. Pure; must bear fields that are missing or of a wrong
   * type.
   */
  toEvent?(change: TableChange): EventDraft | undefined
}

export function getFieldType({ types = {} }: Table, field: string): FieldType {
  return (['integer', 'boolean', 'list'] as const).find((type) => types[type]?.includes(field)) ?? 'text'
}

/**
 * The identity of a row on its host: its key fields joined by a space. Tabs and line ends never occur in it.
 */
export function formatRowKey(table: Table, row: Row): string {
  const key = table.keys.map((field) => String(row[field] ?? '')).join(' ')
  return key.replace(/[\x00-\x1f]/g, '?')
}
