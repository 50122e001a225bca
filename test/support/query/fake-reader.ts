import type { ValidationStatus } from '../../../src/protocol/alerts/validation-result.ts'
import type { BaselineRows } from '../../../src/protocol/checks/baseline.ts'
import type { ClusterView, QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import { PROTOCOL_VERSION } from '../../../src/protocol/core/version.ts'
import { serverStatuses } from '../../../src/protocol/messages/server-status.ts'
import type { PollStatus } from '../../../src/protocol/poller/poll-status.ts'
import type {
  AgentRecord,
  AgentReportedInfo,
  AlertOverview,
  MissingRowsCallback,
  PendingAgent,
  RowPage,
  ScanOptions,
  StoreHealth,
  StoreReader,
} from '../../../src/protocol/read-model.ts'
import type { QueryDataSources, SerializedQueryResult } from '../../../src/query/core/handler.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import { executeQuery } from '../../../src/query/service/registry.ts'
import type { Acceptance } from '../../../src/settings/acceptances/schema.ts'
import { NO_STORED_LABELS } from '../../../src/settings/labels/schema.ts'
import { withDefaultRules } from '../../../src/settings/thresholds/defaults.ts'
import { findThresholdEvent } from '../../../src/settings/thresholds/events.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { formatRowKey, type Row, type StoredRow } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { buildHealthySamples, createFakeSamples } from './fake-samples.ts'
import { buildSampleChange } from './sample-change.ts'

/** The current time in these tests: 2026-11-23T15:00:00Z. */
export const NOW = Date.UTC(2026, 10, 23, 15)
export const SECOND = 1000
export const HOUR = 3_600_000

/** A healthy agent whose last heartbeat was 10 s ago. */
export function agent(
  hostname: string,
  overrides: Partial<AgentRecord> = {},
  info: Partial<AgentReportedInfo> = {},
): AgentRecord {
  return {
    hostname,
    mark: 7,
    seen: NOW - 10 * SECOND,
    skew: 40,
    initialized: NOW - 2 * HOUR,
    info: {
      version: '0.1.0',
      protocol: PROTOCOL_VERSION,
      systemStart: NOW - 3 * HOUR,
      agentStart: NOW - 2 * HOUR,
      ntpSync: true,
      spooledBatches: 0,
      spooledBytes: 0,
      heartbeatMs: 30_000,
      ...info,
    },
    ...overrides,
  }
}

/** A node that a poller reads. It last answered 10 s ago, unless `device` says otherwise. */
export function polledDevice(
  hostname: string,
  device: Partial<PollStatus> = {},
  overrides: Partial<AgentRecord> = {},
  notProvided: readonly string[] = [],
): AgentRecord {
  const status: PollStatus = {
    driver: 'snmp',
    address: '192.0.2.7',
    poller: '10.0.0.5',
    state: 'ok',
    since: NOW - HOUR,
    answered: NOW - 10 * SECOND,
    configured: NOW - 2 * HOUR,
    ...device,
  }
  const { ntpSync: _, ...info } = agent(hostname).info
  return agent(hostname, {
    info: { ...info, heartbeatMs: 15_000, device: status, notProvided },
    ...overrides,
  })
}

export const healthy: StoreHealth = { markerTime: NOW - 500, writableSince: NOW - 24 * HOUR }

export function stored(hostname: string, row: Row, agentTime = NOW - HOUR, serverTime = NOW): StoredRow {
  return { hostname, row, agentTime, serverTime }
}

export const healthyServer = (server: string, role = 'replica'): ClusterView['servers'][number] => ({
  server,
  role,
  status: serverStatuses.create('ok'),
  clock: NOW,
  certificateEnd: NOW + 365 * 24 * HOUR,
  room: { memoryUsed: 10, memoryMax: 100, diskFree: 50, diskTotal: 100 },
  backups: { every: HOUR, since: NOW - 24 * HOUR, last: NOW - HOUR },
})
const healthyCluster: ClusterView = {
  self: '10.0.0.5',
  formed: true,
  servers: [healthyServer('10.0.0.5', 'master'), healthyServer('10.0.0.6'), healthyServer('10.0.0.7')],
}

/** An in-memory StoreReader that records the hosts whose rows were requested. */
export class FakeReader implements StoreReader {
  alertOverview: AlertOverview = { alerts: [], live: { status: undefined } }
  baselineRows: BaselineRows = new Map()
  readonly requestedHosts: string[] = []
  pendingAgents: readonly PendingAgent[] = []
  /** One hostname per malformed row. */
  malformedRowHosts: readonly string[] = []
  /** The scheduled checks. */
  scheduled: readonly ValidationStatus[] = []
  /** Hosts whose rows exceed the size limit. */
  oversizedHosts: readonly string[] = []
  private readonly agentRecords: readonly AgentRecord[]
  private readonly rowsByTable: Readonly<Record<string, readonly StoredRow[]>>
  private readonly storeHealth: StoreHealth

  constructor(
    agentRecords: readonly AgentRecord[],
    rowsByTable: Readonly<Record<string, readonly StoredRow[]>> = {},
    storeHealth: StoreHealth = healthy,
  ) {
    this.agentRecords = agentRecords
    this.rowsByTable = rowsByTable
    this.storeHealth = storeHealth
  }

  async agents(matches: (hostname: string) => boolean = () => true) {
    return this.agentRecords.filter(({ hostname }) => matches(hostname))
  }

  async baseline(): Promise<BaselineRows> {
    return this.baselineRows
  }

  async asking(): Promise<readonly PendingAgent[]> {
    return this.pendingAgents
  }

  async rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted?: (key: string) => boolean,
  ) {
    this.requestedHosts.push(...hostnames)
    for (const hostname of this.malformedRowHosts) onMissing?.(hostname, 'no-row')
    const wanted = new Set(hostnames)
    for (const hostname of this.oversizedHosts) if (wanted.delete(hostname)) onMissing?.(hostname, 'no-room')
    return tables.map((name) => {
      const table = findTable(name)
      return (this.rowsByTable[name] ?? []).filter(
        ({ hostname, row }) =>
          wanted.has(hostname) && (!table || isWanted?.(formatRowKey(table, row)) !== false),
      )
    })
  }

  async *scan(
    tables: readonly string[],
    hostnames: readonly string[],
    { isWanted, isWantedText, onMissing, ignoresKeys }: ScanOptions = {},
  ): AsyncGenerator<RowPage> {
    this.requestedHosts.push(...hostnames)
    for (const hostname of this.malformedRowHosts) onMissing?.(hostname, 'no-row')
    const byHost = tables.map((name) => Map.groupBy(this.rowsByTable[name] ?? [], ({ hostname }) => hostname))
    for (const hostname of hostnames)
      for (const [i, name] of tables.entries()) {
        const table = findTable(name)
        const needsKeys = !ignoresKeys || isWanted !== undefined
        const rows: StoredRow[] = []
        const keys: string[] = []
        for (const one of byHost[i]!.get(hostname) ?? []) {
          const key = table && needsKeys ? formatRowKey(table, one.row) : ''
          if (table && isWanted?.(key, name, hostname) === false) continue
          if (isWantedText?.(JSON.stringify(one.row), name) === false) continue
          rows.push(one)
          keys.push(key)
        }
        if (rows.length > 0) yield { hostname, table: name, rows, keys }
      }
  }

  async health() {
    return this.storeHealth
  }

  async silences() {
    return [
      {
        name: 'work',
        rule: { hostname: 'leaf.*' },
        from: NOW + HOUR,
        until: NOW + 2 * HOUR,
        by: 'root',
        comment: 'upgrade',
      },
    ]
  }

  async notifications() {
    return []
  }

  async validations() {
    return this.scheduled
  }

  async alerts() {
    return this.alertOverview
  }

  async statsEnd(): Promise<number | undefined> {
    return undefined
  }
}

const SAMPLE_OUTAGE = {
  id: 'toyn0d',
  start: { time: NOW - 50 * SECOND, uncertaintyMs: 1000 },
  end: { time: NOW - 48 * SECOND, uncertaintyMs: 1000 },
  hostname: 'spine01',
  title: 'spine01 drops 10.0.0.5/32 (blackhole route)',
  affected: { names: ['leaf03'], count: 1 },
  paths: [{ from: { names: ['leaf01'], count: 1 }, to: { names: ['leaf03'], count: 1 } }],
}

/** Runs a query that does not need InfluxDB. A streamed result is collected in `body`. */
export async function show(
  request: QueryRequest,
  store: StoreReader,
  at: number,
  history = new LocalHistory('/nowhere', 'ts01'),
  acceptances: readonly Acceptance[] = [],
  servers: QueryDataSources['servers'] = async () => healthyCluster,
  overrides: Partial<
    Pick<
      QueryDataSources,
      | 'blueprint'
      | 'intent'
      | 'customChecks'
      | 'statistics'
      | 'samples'
      | 'plannedChanges'
      | 'outages'
      | 'devices'
    >
  > = {},
): Promise<SerializedQueryResult> {
  const result = await executeQuery(
    request,
    {
      store,
      history: history,
      audit: async () => ({
        entries: [
          {
            id: '1',
            time: at,
            server: '10.0.0.5',
            user: 'alice',
            runAs: 'root',
            count: 1,
            source: 'ssh',
            address: '10.0.0.9',
            action: 'netq config ts cancel',
            result: 'failed',
            code: 'failed',
          } as const,
        ],
        expiredUntil: 0,
        displacedUntil: { change: 0, access: 0, denial: 0 },
      }),
      acceptances: async () => acceptances,
      acceptanceUses: async () =>
        acceptances.map((acceptance) => ({ acceptance, findings: 1, canRestore: false, isInEffect: true })),
      servers,
      snapshots: async () => [{ name: 'before-upgrade', time: at, created: at, by: 'alice on ts01' }],
      devices: async () => [
        {
          name: 'edge1',
          driver: 'snmp',
          address: '10.0.0.21',
          credential: 'campus',
          created: at,
          by: 'alice on ts01',
        },
      ],
      plannedChanges: async () => [buildSampleChange(at)],
      thresholds: async (isWanted, agents) => ({
        channels: [],
        rules: withDefaultRules([])
          .filter(({ name }) => isWanted(name))
          .map((rule) => ({
            rule,
            event: findThresholdEvent(rule.eventId),
            hosts: agents.map(({ hostname }) => hostname),
            reportingHosts: new Set<string>(),
            objects: 0,
            objectsInScope: 0,
            matches: 0,
            examples: [],
            knownHosts: [],
            otherObjects: new Set<string>(),
          })),
      }),
      blueprint: async () => undefined,
      intent: async () => [],
      customChecks: async () => [],
      outages: async () => ({
        outages: new Map([[SAMPLE_OUTAGE.id, SAMPLE_OUTAGE]]),
        gaps: new Map(),
        recordedUntil: NOW,
      }),
      verdicts: async () => ({ records: new Map(), recordedUntil: NOW }),
      storedLabels: async () => NO_STORED_LABELS,
      statistics: new InfluxStore({ socket: '/nowhere', passwordFile: '/nowhere' }),
      samples: createFakeSamples(buildHealthySamples(at)),
      ...overrides,
    },
    at,
  )
  if (!result.chunks) return result
  let body = ''
  for await (const chunk of result.chunks) body += chunk
  return { ...result, body }
}
