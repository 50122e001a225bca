import { z } from 'zod'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatAgentFingerprint } from '../../base/text/net/fingerprint.ts'
import { isDefaultHostname } from '../../base/text/net/hostname.ts'
import { type DeliveryRecord, MAX_LISTED_DELIVERIES } from '../../protocol/alerts/notifications.ts'
import type { ValidationStatus } from '../../protocol/alerts/validation-result.ts'
import { BASELINE_REVISION_KEY, type BaselineRows } from '../../protocol/checks/baseline.ts'
import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import { parseReportedLosses } from '../../protocol/core/lost-changes.ts'
import {
  explainTableGap,
  listGivenUp,
  parseTableGaps,
  type TableGap,
} from '../../protocol/given-up-tables.ts'
import { parseQuotaReason } from '../../protocol/messages/quota-reasons.ts'
import { listSilenceEntries, type Silence, toSilence } from '../../protocol/notifier/silence.ts'
import { pollStatusSchema } from '../../protocol/poller/poll-status.ts'
import { addUncollectedTables } from '../../protocol/query/uncollected-tables.ts'
import type {
  AgentRecord,
  AgentReportedInfo,
  AlertOverview,
  CollectionFailure,
  MissingRowsCallback,
  PendingAgent,
  RowPage,
  ScanOptions,
  StoreHealth,
  StoreReader,
} from '../../protocol/read-model.ts'
import { nameListSchema } from '../../protocol/values/schemas.ts'
import { listLabelSources, mergeLabels, parseReportedLabels } from '../../settings/labels/schema.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { getTableTitle, indexedTables } from '../../tables/index.ts'
import { requireSupportedStoreFormat } from '../client/keys.ts'
import type { LocalRedisConnection, StoreHandle } from '../client/local-connection.ts'
import { readControlField } from '../migrations/read.ts'
import { readUnacceptedHosts } from './acceptance.ts'
import { readAlertingStatus, readAlerts } from './alerts.ts'
import { scanWithIndex } from './indexed-scan.ts'
import type { IndexSource } from './key-index.ts'
import { assignLabelsCached, readStoredLabels } from './labels.ts'
import { readAssignments } from './pollers.ts'
import { BoundedRowBuffer } from './row-buffer.ts'
import { createRowParsers } from './row-cache.ts'
import { toRowPages } from './row-pages.ts'
import { correctFutureContacts } from './store-clock.ts'
import { parseUntrustedObject } from './stored-row.ts'
import { measureTables, readHashes, readTables, scanTables, type TableLocation } from './table-scan.ts'
import { readValidationResults } from './validations.ts'

/** Assumed until an agent has reported its heartbeat interval. */
const DEFAULT_HEARTBEAT_MS = 30_000

/**
 * Reads the current state from the local Redis, for netqd. A reader serves one query and keeps its first
 * connection, so all its data comes from one cluster even if this server joins another meanwhile.
 */
export class LocalStoreReader implements StoreReader {
  private readonly connection: Pick<LocalRedisConnection, 'get'>
  private readonly keyIndex: IndexSource | undefined
  private handle: Promise<StoreHandle> | undefined

  /** Without an index, lookups and counts scan. */
  constructor(connection: Pick<LocalRedisConnection, 'get'>, keyIndex?: IndexSource) {
    this.connection = connection
    this.keyIndex = keyIndex
  }

  async agents(matches: (hostname: string) => boolean = () => true): Promise<AgentRecord[]> {
    const handle = await this.getHandle()
    const { redis, keys } = handle
    const [all, storedLabels, devices, unaccepted] = await Promise.all([
      redis.smembers(keys.hosts),
      readStoredLabels(handle),
      readAssignments(handle),
      readUnacceptedHosts(handle),
    ])
    const assignment = assignLabelsCached(storedLabels, all)
    const hosts = all.filter(matches).sort()
    const records = await readHashes(
      handle,
      hosts.map((host) => keys.agent(host)),
    )
    await correctFutureContacts(handle, records)
    return hosts.map((host, i) => {
      const record = parseAgentRecord(host, records[i]!)
      const digest = unaccepted.get(host)
      const agent: AgentRecord = {
        ...record,
        ...(devices.has(host) && !record.info.device && { isAwaitingPoll: true }),
        ...(unaccepted.has(host) && {
          unaccepted: { fingerprint: digest ? formatAgentFingerprint(digest) : null },
        }),
      }
      const labels = mergeLabels(listLabelSources(assignment, host, agent.info.labels))
      return labels ? { ...agent, labels } : agent
    })
  }

  async asking(matches: (hostname: string) => boolean = () => true): Promise<PendingAgent[]> {
    const { redis, keys } = await this.getHandle()
    return parsePendingAgents(await redis.hgetall(keys.asking)).filter(({ hostname }) => matches(hostname))
  }

  async rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted?: (key: string) => boolean,
  ): Promise<StoredRow[][]> {
    const handle = await this.getHandle()
    const sized = await measureTables(handle, listLocations(tables, hostnames))
    const totals = new Map<string, number>()
    for (const { hostname, bytes } of sized) totals.set(hostname, (totals.get(hostname) ?? 0) + bytes)
    // Small hosts come first, so that the largest hosts are the ones dropped when the buffer fills.
    const pending = sized
      .filter(({ bytes }) => bytes > 0)
      .sort((a, b) => totals.get(a.hostname)! - totals.get(b.hostname)!)
    const buffer = new BoundedRowBuffer(tables.length, onMissing)
    for await (const { hostname, table, entries } of readTables(handle, pending, isWanted)) {
      for (const [, stored] of entries) buffer.add(hostname, tables.indexOf(table), stored)
      if (!buffer.isFull) continue
      const position = pending.findIndex((other) => other.hostname === hostname && other.table === table)
      for (const unread of pending.slice(position)) buffer.skipHost(unread.hostname)
      break
    }
    return buffer.collect(hostnames)
  }

  async *scan(
    tables: readonly string[],
    hostnames: readonly string[],
    options: ScanOptions = {},
  ): AsyncGenerator<RowPage> {
    const { isWanted, ...others } = options
    const handle = await this.getHandle()
    const isIndexable = tables.length === 1 && (options.lookup || options.onGroup)
    const indexed = isIndexable && indexedTables.find(({ name }) => name === tables[0])
    const pages =
      indexed && this.keyIndex
        ? scanWithIndex(handle, this.keyIndex, indexed.name, hostnames, options)
        : scanTables(handle, listLocations(tables, hostnames), isWanted, options.ignoresKeys)
    const getParser = createRowParsers()
    for await (const { hostname, table, entries } of pages)
      yield* toRowPages(hostname, table, entries, others, getParser(table))
  }

  async health(): Promise<StoreHealth> {
    const { redis, keys } = await this.getHandle()
    const [[time, since, heartbeatCount, format, probes, flowLearning, drill], [role], [refused, late]] =
      await Promise.all([
        redis.hmget(
          keys.cluster,
          'marker-time',
          'writable-since',
          'marker-n',
          'format',
          'probes',
          'flow-learning',
          'drill',
        ),
        redis.call('ROLE') as Promise<[string]>,
        redis.hmget(keys.totals, 'refused', 'late'),
      ])
    requireSupportedStoreFormat(format)
    return {
      markerTime: Number(time ?? 0),
      writableSince: Number(since ?? 0),
      marks: Number(heartbeatCount ?? 0),
      isMaster: role === 'master',
      areProbesOff: probes !== 'on',
      isFlowLearningOff: flowLearning !== 'on',
      ...(drill !== null && { isDrill: true }),
      ...(late ? { late: { refused: Number(refused), last: Number(late.split(' ')[1]) } } : {}),
    }
  }

  async silences(): Promise<Silence[]> {
    const text = await readControlField(await this.getHandle(), 'settings', 'text')
    return listSilenceEntries(text ?? '').map(toSilence)
  }

  async notifications(): Promise<DeliveryRecord[]> {
    const { redis, keys } = await this.getHandle()
    const entries = await redis.xrevrange(keys.notifications, '+', '-', 'COUNT', MAX_LISTED_DELIVERIES)
    return entries.map(([, [, text]]) => JSON.parse(text!) as DeliveryRecord)
  }

  async validations(): Promise<ValidationStatus[]> {
    return readValidationResults(await this.getHandle(), Date.now())
  }

  async baseline(known?: BaselineRows): Promise<BaselineRows> {
    const { redis, keys } = await this.getHandle()
    const revision = (await redis.hget(keys.baseline, BASELINE_REVISION_KEY)) ?? undefined
    if (known && known.get(BASELINE_REVISION_KEY) === revision) return known
    return new Map(Object.entries(await redis.hgetall(keys.baseline)))
  }

  async alerts(): Promise<AlertOverview> {
    const store = await this.getHandle()
    const [alerts, status] = await Promise.all([readAlerts(store), readAlertingStatus(store)])
    return { alerts, live: { status } }
  }

  async statsEnd(): Promise<number | undefined> {
    const { redis, keys } = await this.getHandle()
    const [entry] = await redis.xrevrange(keys.stats, '+', '-', 'COUNT', 1)
    return entry ? parseEntryTime(entry[0]) : undefined
  }

  private getHandle(): Promise<StoreHandle> {
    this.handle ??= this.connection.get()
    return this.handle
  }
}

const listLocations = (tables: readonly string[], hostnames: readonly string[]): TableLocation[] =>
  hostnames.flatMap((hostname) => tables.map((table) => ({ hostname, table })))

/** Parses the hash of agents pending approval, as written by lua/admission.lua. */
export function parsePendingAgents(hash: Readonly<Record<string, string>>): PendingAgent[] {
  const agents = Object.entries(hash).flatMap(([hostname, text]) => {
    const [since, asked, , digest = '-', address = '-'] = text.split(' ')
    // Store format 1 also lists agents without a secret, which cannot be approved.
    if (digest === '-') return []
    return {
      hostname,
      since: Number(since),
      asked: Number(asked),
      digest,
      ...(address !== '-' && { address }),
    }
  })
  return agents.sort((a, b) => naturalCompare(a.hostname, b.hostname))
}

const isBatchCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0

/** Reads one host without its labels. Returns undefined before its first heartbeat. */
export async function readAgentRecord(
  { redis, keys }: StoreHandle,
  host: string,
): Promise<AgentRecord | undefined> {
  const hash = await redis.hgetall(keys.agent(host))
  return hash.info === undefined ? undefined : parseAgentRecord(host, hash)
}

const wordSchema = z.string().regex(/^[a-z][a-z0-9-]{0,39}$/)
const unseenSchema = z.record(wordSchema, z.array(wordSchema).max(16))

function parseAgentRecord(hostname: string, hash: Record<string, string>): AgentRecord {
  const reported = parseUntrustedObject(hash.info ?? '{}') ?? {}
  const number = (name: keyof AgentReportedInfo) => (typeof reported[name] === 'number' ? reported[name] : 0)
  const tableGaps = parseTableGaps(hash['given-up'], hash['table-gaps'])
  const unreadable = addGivenUp(
    parseUnreadableTables(reported.unreadable),
    tableGaps,
    Number(hash.shift ?? 0),
  )
  const leftOut = Object.entries(reported.leftOut ?? {}).filter(([, rows]) => Number.isSafeInteger(rows))
  const { unacknowledgedBatches } = reported
  const unreachableServers = reported.unreachableServers
    ? nameListSchema.safeParse(reported.unreachableServers).data
    : undefined
  const unseen = reported.unseen ? unseenSchema.safeParse(reported.unseen).data : undefined
  const labels = parseReportedLabels(reported.labels)
  const info: AgentReportedInfo = {
    version: typeof reported.version === 'string' ? reported.version : '',
    ...(number('protocol') > 0 && { protocol: number('protocol') }),
    systemStart: number('systemStart'),
    agentStart: number('agentStart'),
    spooledBatches: number('spooledBatches'),
    spooledBytes: number('spooledBytes'),
    ...(isBatchCount(unacknowledgedBatches) && { unacknowledgedBatches }),
    // Use the interval as clamped by the store, not the one that the agent reported.
    heartbeatMs: Number(hash.heartbeat ?? DEFAULT_HEARTBEAT_MS),
    ...(unreadable === undefined ? {} : { unreadable }),
    ...(unseen && { unseen }),
    ...(leftOut.length === 0 ? {} : { leftOut: Object.fromEntries(leftOut) as Record<string, number> }),
    ...(number('configWarnings') > 0 ? { configWarnings: number('configWarnings') } : {}),
    ...(unreachableServers && { unreachableServers }),
    ...(labels && { labels }),
    ...parseDeviceInfo(reported),
    ...(typeof reported.stats === 'boolean' ? { stats: reported.stats } : {}),
    ...(typeof reported.ntpSync === 'boolean' ? { ntpSync: reported.ntpSync } : {}),
  }
  return {
    hostname,
    ...(hash.former && !isDefaultHostname(hash.former) && { formerName: hash.former }),
    mark: Number(hash.mark ?? 0),
    seen: Number(hash.seen ?? 0),
    ...(hash.heard ? { heardAt: Number(hash.heard) } : {}),
    ...(isUnheardSinceRestore(hash, info) && { isRestored: true }),
    ...(hash.outdated && { outdatedAt: Number(hash.outdated) }),
    skew: Number(hash.skew ?? 0),
    initialized: Number(hash.initialized ?? 0),
    info: addUncollectedTables(info),
    ...(hash.size === undefined ? {} : { bytes: Number(hash.size) }),
    ...parseQuotaState(hash.limited),
    ...(hash.lost && { losses: parseReportedLosses(hash.lost) }),
    ...(tableGaps.length > 0 && { tableGaps }),
  }
}

/** @param shift the correction of the agent's clock, by which the times of unreadable tables go */
function addGivenUp(
  unreadable: AgentReportedInfo['unreadable'],
  tableGaps: readonly TableGap[],
  shift: number,
): AgentReportedInfo['unreadable'] {
  const failures = listGivenUp({ tableGaps }).map((gap) => [
    getTableTitle(gap.table),
    { since: gap.since - shift, read: gap.from - shift, why: explainTableGap(gap) },
  ])
  return failures.length === 0 ? unreadable : { ...unreadable, ...Object.fromEntries(failures) }
}

/** A poller continues from the state in the backup, so a device that is `ok` must also have responded. */
function isUnheardSinceRestore(
  { restored, heard }: Record<string, string>,
  { device }: AgentReportedInfo,
): boolean {
  if (restored === undefined) return false
  return (
    heard === undefined || (device?.state === 'ok' && [undefined, Number(restored)].includes(device.answered))
  )
}

function parseDeviceInfo(
  reported: Record<string, unknown>,
): Pick<AgentReportedInfo, 'device' | 'notProvided'> {
  const device = reported.device === undefined ? undefined : pollStatusSchema.safeParse(reported.device).data
  const names: unknown[] = Array.isArray(reported.notProvided) ? reported.notProvided : []
  const notProvided = names.filter((name) => typeof name === 'string')
  if (device) return { device, notProvided }
  return notProvided.length > 0 ? { notProvided } : {}
}

/** Parses `<code> <limit> <since> <last>`, as written by lua/limits.lua. */
function parseQuotaState(text: string | undefined): Pick<AgentRecord, 'limited'> {
  if (text === undefined) return {}
  const [code = '', limit, since, last] = text.split(' ')
  const limitation = parseQuotaReason(code, Number(limit))
  return limitation ? { limited: { limitation, since: Number(since), last: Number(last) } } : {}
}

/** Skips malformed entries: older releases stored this field without validating it. */
function parseUnreadableTables(reported: unknown): Record<string, CollectionFailure> | undefined {
  if (typeof reported !== 'object' || reported === null) return undefined
  const entries = Object.entries(reported as Record<string, Partial<CollectionFailure> | null>)
  const failures: [string, CollectionFailure][] = []
  for (const [table, entry] of entries) {
    const { since, read, why } = entry ?? {}
    if (typeof since === 'number' && typeof why === 'string')
      failures.push([table, { since, why, ...(typeof read === 'number' ? { read } : {}) }])
  }
  return Object.fromEntries(failures)
}
