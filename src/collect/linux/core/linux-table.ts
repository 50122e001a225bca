import { compareStrings } from '../../../base/text/format/natural-sort.ts'
import type {
  DaemonSubject,
  JsonObject,
  KernelEvent,
  KernelObjectKind,
  TableSource,
} from '../../../tables/core/source-definitions.ts'
import type { Row, Table } from '../../../tables/core/table.ts'
import { isNotRunningLine } from './frr.ts'
import { parseJsonObjects } from './json.ts'

type SourceOutputs = readonly (string | undefined)[]
type RowBuilder = (key: string, items: readonly JsonObject[]) => Row[]

/** The milliseconds since rows changed, by row key. */
export type ChangeAges = ReadonlyMap<string, number>

/** Describes how the agent collects a table's rows on Linux. */
interface Collection {
  readonly sources: readonly TableSource[]
  /**
   * Builds rows from the outputs of `sources`, in the same order. An output is undefined if its command is
   * not installed. Throws on unexpected output.
   * @param at the time of the poll in milliseconds since the epoch; defaults to the current time
   */
  parse(outputs: SourceOutputs, at?: number): Row[]
  /** Dates the rows that changed since the previous call, where the source has times of its own. */
  dateChanges?(outputs: SourceOutputs): ChangeAges
  /** Returns a subject if no daemon has answered. It is unseen if the node may have such a daemon. */
  findUnanswered?(outputs: SourceOutputs): DaemonSubject | undefined
  /** Set for a large table, which netlink events update in place. */
  readonly incremental?: IncrementalTableSpec
}

export interface LinuxTableDefinition extends Table, Collection {}

/**
 * Describes how to update a large table from netlink events. The agent rebuilds only the affected rows and
 * rarely dumps the whole table. Netlink sources supply the objects; the other sources are small and are
 * read in full.
 */
export interface IncrementalTableSpec {
  /** The table whose changes cause changes in this one, and are therefore reported first. */
  readonly dependsOn?: string
  /**
   * Returns the key of the group of objects that together produce rows, such as a route prefix or a MAC
   * address. Objects without a key produce no rows and are dropped.
   */
  groupKey(item: JsonObject, kind: KernelObjectKind): string | undefined
  /** Returns true for an object that is kept even when the table is at its size limit. */
  isEssential?(item: JsonObject): boolean
  /** Applies an event to a group. Returns undefined if the result is ambiguous, which forces a full dump. */
  applyEvent(items: readonly JsonObject[], event: KernelEvent): readonly JsonObject[] | undefined
  /**
   * Creates the function that turns one group into rows.
   * @param outputs the source outputs in declared order, except those of sources that list objects
   * @param allObjects all objects, when available
   */
  createRowBuilder(outputs: SourceOutputs, allObjects: readonly JsonObject[]): RowBuilder
}

/** Adds a collection to a table's schema. The parsed rows are deduplicated and sorted by key. */
export function defineLinuxTable(table: Table, collection: Collection): LinuxTableDefinition {
  const parse: Collection['parse'] = (outputs, at) => uniqueRows(table.keys, collection.parse(outputs, at))
  return { ...table, ...collection, parse }
}

/** Creates a `findUnanswered` for sources that print nothing, or `no <daemon>`, without a daemon. */
export function whenAllSilent(subject: DaemonSubject): NonNullable<Collection['findUnanswered']> {
  return (outputs) => (outputs.every((output) => !output || isNotRunningLine(output)) ? subject : undefined)
}

/** Derives `parse` from an incremental spec. The table is empty if `requiredSource` is not installed. */
export function defineIncrementalTable(
  table: Table,
  incremental: IncrementalTableSpec,
  { sources, requiredSource }: { sources: readonly TableSource[]; requiredSource: number },
): LinuxTableDefinition {
  const parse: Collection['parse'] = (outputs) => {
    if (outputs[requiredSource] === undefined) return []
    const objects = sources.flatMap((source, index) => {
      const output = outputs[index]
      if (source.kind !== 'netlink' || output === undefined) return []
      return parseJsonObjects(output, source, source.requiredFields).flatMap((item) => {
        const key = incremental.groupKey(item, source.objectKind)
        return key === undefined ? [] : [{ key, item }]
      })
    })
    const toItems = (group: typeof objects) => group.map(({ item }) => item)
    const buildRows = incremental.createRowBuilder(outputs, toItems(objects))
    return [...Map.groupBy(objects, ({ key }) => key)].flatMap(([key, group]) =>
      buildRows(key, toItems(group)),
    )
  }
  return defineLinuxTable(table, { sources, parse, incremental })
}

/** Keeps the first row of each key and sorts by key, to be independent of the kernel's order. */
export function uniqueRows(keys: readonly string[], rows: readonly Row[]): Row[] {
  const byKey = new Map<string, Row>()
  for (const row of rows) {
    const key = JSON.stringify(keys.map((field) => row[field]))
    if (!byKey.has(key)) byKey.set(key, row)
  }
  return [...byKey].sort(([a], [b]) => compareStrings(a, b)).map(([, row]) => row)
}
