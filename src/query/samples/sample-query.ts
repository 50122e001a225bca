import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { evaluateLiveness } from '../../network/state/agent-liveness.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { ResultColumn } from '../../protocol/query/column-annotations.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { isSampleStale, OPTIONAL_SAMPLE_KINDS, type SampleKind } from '../../protocol/stats/samples.ts'
import type { LatestSample } from '../../store/read/latest-samples.ts'
import { createNameFilter, getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments, QuerySpec } from '../../tables/core/table.ts'
import { summarizeHostsForWarning } from '../core/agent-warnings.ts'
import {
  defineQuery,
  type QueryDataSources,
  type QueryHandler,
  readSelectedHosts,
  renderResultTable,
} from '../core/handler.ts'
import { booleanSchema, type ResultSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'
import { buildUnknownValueWarning } from '../core/not-found-warnings.ts'
import { toHeaders } from '../core/result-columns.ts'

type SamplesByHost<Kind extends SampleKind> = ReadonlyMap<string, LatestSample<Kind>>

/** Selects by name and sorts. It also remembers the names, to suggest them if none matches. */
export type ItemSelector = <T>(items: Iterable<readonly [string, T]>) => (readonly [string, T])[]

/** The text form of a query, without the first column, Hostname, and the last one, the sample's age. */
export interface SampleView<Item> {
  readonly columns: readonly ResultColumn[]
  toRows(record: Item): string[][]
}

/** Remarks with the same code make one warning. */
export interface SampleRemark {
  readonly code: 'disks-unwritable' | 'disks-unwatched'
  readonly text: string
}

const MAX_LISTED_REMARKS = 10

interface SampleQuery<Kind extends SampleKind, Item> {
  readonly spec: QuerySpec
  readonly kind: Kind
  /** Without the fields that all sample queries have. */
  readonly schema: Omit<ResultSchema, 'columns' | 'views'>
  /** The keywords for which `createView` returns other columns, rather than just fewer. */
  readonly viewKeywords?: readonly string[]
  /** The argument that selects items by name, and what to call such an item. */
  readonly selector: { readonly argument: string; readonly label: string }
  /** Explains an empty result if hosts have reported samples. */
  readonly emptyWarning?: QueryWarning
  toRecords(sample: LatestSample<Kind>, select: ItemSelector, args: QueryArguments): Item[]
  /** What the columns do not say about a host's sample. */
  listRemarks?(sample: LatestSample<Kind>, args: QueryArguments): SampleRemark[]
  createView(args: QueryArguments): SampleView<Item>
  /** Absent if only the latest sample is kept. */
  readPast?(
    sources: QueryDataSources,
    at: number,
    hostnames: readonly string[],
    args: QueryArguments,
  ): Promise<SamplesByHost<Kind>>
}

interface HostRecords<Item> {
  readonly hostname: string
  readonly time: number
  readonly isCurrent: boolean
  readonly records: readonly Item[]
}

/** Samples are converted to records group by group, because a record needs only a part of its sample. */
const HOSTS_PER_READ = 50
/** Bounds the memory of a result. It fits the utilization of 100,000 interfaces. */
const MAX_RESULT_VALUES = 1_500_000

export function defineSampleQuery<Kind extends SampleKind, Item extends object>(
  query: SampleQuery<Kind, Item>,
): QueryHandler {
  const { spec, kind, schema, selector, viewKeywords = [] } = query
  const current = { ...booleanSchema, description: 'false if the sample is stale; omitted otherwise' }
  const fields = { hostname: stringSchema, ...schema.fields, lastUpdated: timestampSchema, current }
  const listColumns = (args: QueryArguments) => [
    { title: 'Hostname', field: 'hostname' },
    ...query.createView(args).columns,
    { title: 'Last Updated', field: 'lastUpdated' },
  ]
  const views = Object.fromEntries(viewKeywords.map((word) => [word, listColumns({ [word]: true })]))
  const result = { ...schema, fields, columns: listColumns({}), views }
  return defineQuery(spec, result, async (params, sources, at) => {
    const { store, samples } = sources
    const { args } = params
    const { agents, health, hostWarnings } = await readSelectedHosts(store, params, at)
    if (health.past && !query.readPast)
      throw new ApiError(apiErrors.create('latest-sample-only', { command: spec.name }))
    agents.sort((a, b) => naturalCompare(a.hostname, b.hostname))
    const past = health.past && (await query.readPast?.(sources, at, agents.map(toHostname), args))
    const names = new NameSelection(args, selector.argument)
    const hosts = [] as HostRecords<Item>[]
    const missing = [] as AgentRecord[]
    const omitted = [] as AgentRecord[]
    const remarks: SampleRemark[] = []
    let valueCount = 0
    for (let i = 0; i < agents.length; i += HOSTS_PER_READ) {
      const group = agents.slice(i, i + HOSTS_PER_READ)
      if (valueCount > MAX_RESULT_VALUES) {
        omitted.push(...group)
        continue
      }
      const byHost = past ?? (await samples.readLatest(kind, group.map(toHostname)))
      for (const agent of group) {
        const sample = byHost.get(agent.hostname)
        if (!sample) {
          missing.push(agent)
          continue
        }
        const records = query.toRecords(sample, names.select, args)
        for (const { code, text } of query.listRemarks?.(sample, args) ?? [])
          remarks.push({ code, text: `${agent.hostname} ${text}` })
        valueCount += records.reduce((sum, record) => sum + Object.keys(record).length, 0)
        const isCurrent =
          !isSampleStale(kind, sample.time, at) && evaluateLiveness(agent, health, at).status === 'Fresh'
        hosts.push({ hostname: agent.hostname, time: sample.time, isCurrent, records })
      }
    }
    const count = hosts.reduce((sum, { records }) => sum + records.length, 0)
    const notFound = names.explainNoMatch(selector.label)
    const warnings = [
      ...hostWarnings,
      ...buildStaleWarnings(hosts, at),
      ...buildMissingWarnings(kind, missing, past !== undefined),
      ...buildRemarkWarnings(remarks),
      ...warnAbout('no-room', omitted),
      ...(count === 0 && hosts.length > 0 ? [notFound ?? query.emptyWarning ?? []].flat() : []),
    ]
    const view = query.createView(args)
    const table = {
      name: schema.name,
      count,
      isTruncated: omitted.length > 0,
      headers: toHeaders(listColumns(args)),
      cells: () => hosts.flatMap((host) => toCells(host, view, at)),
      records: () => hosts.flatMap(toJsonRecords),
    }
    return renderResultTable(table, params, warnings, { health, at })
  })
}

const toHostname = ({ hostname }: AgentRecord): string => hostname

/** Applies a name or pattern to the items of all hosts. */
class NameSelection {
  private readonly pattern: string | undefined
  private readonly matches: (name: string) => boolean
  private readonly known = new Set<string>()
  private hasMatch = false

  constructor(args: QueryArguments, argument: string) {
    this.pattern = getStringArgument(args, argument)
    this.matches = createNameFilter(args, argument)
  }

  readonly select: ItemSelector = (items) => {
    const all = [...items]
    const selected = all.filter(([name]) => this.matches(name))
    this.hasMatch ||= selected.length > 0
    if (!this.hasMatch) for (const [name] of all) this.known.add(name)
    return selected.sort(([a], [b]) => naturalCompare(a, b))
  }

  explainNoMatch(label: string): QueryWarning | undefined {
    if (this.pattern === undefined || this.hasMatch) return undefined
    return buildUnknownValueWarning(label, this.pattern, this.known)
  }
}

function toCells<Item>(host: HostRecords<Item>, view: SampleView<Item>, now: number): string[][] {
  const age = `${formatAge(Math.max(0, now - host.time))}${host.isCurrent ? '' : ' ?'}`
  return host.records.flatMap((record) => view.toRows(record).map((cells) => [host.hostname, ...cells, age]))
}

function toJsonRecords({
  hostname,
  time,
  isCurrent,
  records,
}: HostRecords<object>): Record<string, unknown>[] {
  return records.map((record) => ({
    hostname,
    ...record,
    lastUpdated: time / 1000,
    ...(!isCurrent && { current: false }),
  }))
}

function buildRemarkWarnings(remarks: readonly SampleRemark[]): QueryWarning[] {
  return Array.from(
    Map.groupBy(remarks, ({ code }) => code),
    ([code, all]) =>
      queryWarnings.create(code, {
        count: all.length,
        items: all.slice(0, MAX_LISTED_REMARKS).map(({ text }) => text),
      }),
  )
}

function buildStaleWarnings(hosts: readonly HostRecords<unknown>[], now: number): QueryWarning[] {
  const stale = hosts.filter(({ isCurrent }) => !isCurrent)
  if (stale.length === 0) return []
  const toAge = ({ hostname, time }: HostRecords<unknown>) => ({
    hostname,
    seconds: Math.max(0, now - time) / 1000,
  })
  return [queryWarnings.create('samples-stale', summarizeHostsForWarning(stale, toAge))]
}

/** The history does not record whether an agent collected statistics. */
function buildMissingWarnings(
  kind: SampleKind,
  agents: readonly AgentRecord[],
  isPast: boolean,
): QueryWarning[] {
  const byCause = Map.groupBy(agents, ({ info }) => {
    if (info.device) return 'samples-not-provided'
    if (isPast || info.protocol === undefined) return 'samples-missing'
    return OPTIONAL_SAMPLE_KINDS.includes(kind) && info.stats !== true ? 'samples-off' : 'samples-missing'
  })
  return [...byCause].flatMap(([code, affected]) => warnAbout(code, affected))
}

function warnAbout(
  code: 'samples-missing' | 'samples-not-provided' | 'samples-off' | 'no-room',
  agents: readonly AgentRecord[],
): QueryWarning[] {
  const facts = summarizeHostsForWarning(agents, ({ hostname }) => ({ hostname }))
  return agents.length > 0 ? [queryWarnings.create(code, facts)] : []
}

export type SampleColumn<Item> = readonly [title: string, field: string, cell: (record: Item) => string]

/** Creates a view with one row per record. */
export function createColumnView<Item>(columns: readonly SampleColumn<Item>[]): SampleView<Item> {
  return {
    columns: columns.map(([title, field]) => ({ title, field })),
    toRows: (record) => [columns.map(([, , cell]) => cell(record))],
  }
}

/** Formats a value that may be unknown. */
export const formatKnown = (
  value: number | null | undefined,
  format: (value: number) => string = String,
): string => (value === null || value === undefined ? '-' : format(value))

export const formatPercent = (percent: number): string => `${percent.toFixed(1)}%`
