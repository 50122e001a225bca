import { isLabelSelector } from '../../base/text/net/node-selector.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { evaluateDevice, evaluateLiveness, isPolled } from '../../network/state/agent-liveness.ts'
import { ALERT_STATES, type AlertingStatus } from '../../protocol/alerts/alert.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'
import { isReplicaStale } from '../../protocol/core/heartbeat-timing.ts'
import { isSilenceActive } from '../../protocol/notifier/silence.ts'
import { DEVICE_STATES } from '../../protocol/poller/device-state.ts'
import type { AgentRecord, StoreHealth } from '../../protocol/read-model.ts'
import { isSampleStale, type SampleKind } from '../../protocol/stats/samples.ts'
import { listAgentLabels } from '../../settings/labels/node-labels.ts'
import { requireSelectedHosts } from '../../settings/labels/selectors.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { countAcceptances } from '../../store/read/accepted-findings.ts'
import { readAlertingStatus, readAlerts } from '../../store/read/alerts.ts'
import { readDuties } from '../../store/read/duties.ts'
import { LatestSampleReader } from '../../store/read/latest-samples.ts'
import { readOutageState } from '../../store/read/outages.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { readIntent } from '../../store/settings/read.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { linkTable } from '../../tables/link/link.ts'
import { getActiveQuota } from '../core/agent-warnings.ts'
import { createHostFilter } from '../core/handler.ts'
import {
  alertCountMetrics,
  alertingMetrics,
  checkMetrics,
  inEffectMetrics,
  openAlertMetrics,
  validationMetrics,
} from './alert-metrics.ts'
import { channelMetrics, listChannelStates } from './channel-metrics.ts'
import { Exposition } from './exposition.ts'
import { flowMetrics, listFlowItems } from './flow-metrics.ts'
import {
  agentInfoMetrics,
  deviceMetrics,
  hostLabelMetrics,
  hostMetrics,
  stateMetrics,
  tableProblemMetrics,
} from './host-metrics.ts'
import type { Collector } from './metric-set.ts'
import { type SampleSource, sampleSources, sampleStatusMetrics } from './sample-metrics.ts'
import { tableMetricSets } from './table-metrics.ts'

/** Bounds the parsed samples in memory. */
const HOSTS_PER_SAMPLE_READ = 100

export interface ScrapeRequest {
  readonly collectors: readonly Collector[]
  /** A hostname, glob or label selector. It does not apply to checks and alerts, which span hosts. */
  readonly hostname?: string
  /** True if a replica should report only the freshness of its state. */
  readonly isMasterOnly: boolean
}

/** Reads the network's metrics from the local store, and returns them in the text format, as gzip. */
export async function scrapeStore(handle: StoreHandle, request: ScrapeRequest): Promise<Uint8Array> {
  const store = new LocalStoreReader({ get: async () => handle })
  const exposition = new Exposition()
  const health = await store.health()
  const now = Date.now()
  exposition.add(stateMetrics, [{ health, now }])
  // Queries aggregate over the servers, where the old values of one would mask those of the others.
  if (!isReplicaStale(health, now) && (health.isMaster || !request.isMasterOnly))
    await new NetworkScrape({ handle, store, exposition, request, health, now }).collect()
  return exposition.compress()
}

interface ScrapeContext {
  readonly handle: StoreHandle
  readonly store: LocalStoreReader
  readonly exposition: Exposition
  readonly request: ScrapeRequest
  readonly health: StoreHealth
  readonly now: number
}

/** Collects the metrics of one scrape. State that may be out of date is marked and omitted. */
class NetworkScrape {
  private readonly context: ScrapeContext
  /** By hostname, and then by table title. */
  private readonly malformedRows = new Map<string, Map<string, number>>()
  /** The names in each current link table, by hostname. */
  private readonly interfaces = new Map<string, Set<unknown>>()

  constructor(context: ScrapeContext) {
    this.context = context
  }

  async collect(): Promise<void> {
    const { store, request, health, now } = this.context
    const { hostname } = request
    // A selector that selects nothing fails the scrape. An empty one would silence every alerting rule.
    const selectedHosts = isLabelSelector(hostname)
      ? requireSelectedHosts(hostname!, await store.agents())
      : undefined
    const agents = await store.agents(createHostFilter({ hostname, selectedHosts }))
    const current = agents.filter(
      (agent) => evaluateLiveness(agent, health, now).status === 'Fresh' && !getActiveQuota(agent, now),
    )
    const sources = sampleSources.filter(({ collector }) => this.isWanted(collector))
    await this.collectTables(
      current,
      sources.some(({ isPerInterface }) => isPerInterface),
    )
    for (const [kind, ofKind] of Map.groupBy(sources, ({ kind }) => kind))
      await this.collectSamples(kind, ofKind as SampleSource<SampleKind>[], current)
    if (this.isWanted('hosts')) this.collectHosts(agents, new Set(current))
    if (this.isWanted('flows')) await this.collectFlows()
    if (!this.isWanted('checks') && !this.isWanted('alerts')) return
    const status = await this.readCurrentAlertingStatus()
    this.context.exposition.add(alertingMetrics, [status])
    if (this.isWanted('checks')) await this.collectChecks(status)
    if (this.isWanted('alerts')) await this.collectAlerts(status)
  }

  private isWanted(collector: Collector): boolean {
    return this.context.request.collectors.includes(collector)
  }

  private async collectTables(agents: readonly AgentRecord[], needsInterfaces: boolean): Promise<void> {
    const { handle, store, exposition } = this.context
    const wanted = tableMetricSets.filter(({ collector }) => this.isWanted(collector))
    const setsByTable = Map.groupBy(wanted, ({ table }) => table.name)
    if (needsInterfaces && !setsByTable.has(linkTable.name)) setsByTable.set(linkTable.name, [])
    for (const [name, sets] of setsByTable) {
      const hostnames = agents.filter((agent) => isReadable(agent, name)).map(({ hostname }) => hostname)
      // Most networks use only some of the protocols, and a scan costs a command per host even without rows.
      const keys = hostnames.map((hostname) => handle.keys.state(name, hostname))
      if (keys.length === 0 || (await handle.redis.exists(keys)) === 0) continue
      const onMissing = (hostname: string) => this.countMalformedRow(hostname, getTableTitle(name))
      for await (const { hostname, rows } of store.scan([name], hostnames, {
        ignoresKeys: true,
        onMissing,
      })) {
        if (name === linkTable.name) this.recordInterfaces(hostname, rows)
        for (const set of sets) {
          const { expand } = set
          const items = expand
            ? rows.flatMap(({ row }) => expand(row).map((row) => ({ hostname, row })))
            : rows
          exposition.add(set, items)
        }
      }
    }
  }

  private recordInterfaces(hostname: string, rows: readonly StoredRow[]): void {
    const names = this.interfaces.get(hostname) ?? new Set()
    this.interfaces.set(hostname, names)
    for (const { row } of rows) names.add(row.interface)
  }

  private async collectSamples(
    kind: SampleKind,
    sources: readonly SampleSource<SampleKind>[],
    agents: readonly AgentRecord[],
  ): Promise<void> {
    const { handle, exposition, health } = this.context
    for (let i = 0; i < agents.length; i += HOSTS_PER_SAMPLE_READ) {
      const group = agents.slice(i, i + HOSTS_PER_SAMPLE_READ)
      const samples = await new LatestSampleReader(kind, 'none').read(
        handle,
        group.map(({ hostname }) => hostname),
      )
      for (const { hostname, info } of group) {
        const sample = samples.get(hostname)
        if (!sample) continue
        const isStale = isSampleStale(kind, sample.time, health.markerTime)
        exposition.add(sampleStatusMetrics, [{ hostname, kind, time: sample.time, isStale }])
        // The link table learns of a deletion first. It decides only if it is complete.
        const links = info.leftOut?.[linkTable.name] ? undefined : this.interfaces.get(hostname)
        const hasInterface = (name: string) => links?.has(name) ?? true
        if (!isStale)
          for (const source of sources) source.add(sample.data, { exposition, hostname, hasInterface })
      }
    }
  }

  private countMalformedRow(hostname: string, table: string): void {
    const counts = this.malformedRows.get(hostname) ?? new Map<string, number>()
    this.malformedRows.set(hostname, counts.set(table, (counts.get(table) ?? 0) + 1))
  }

  private collectHosts(agents: readonly AgentRecord[], current: ReadonlySet<AgentRecord>): void {
    const { exposition, health, now } = this.context
    exposition.add(
      hostMetrics,
      agents.map((agent) => ({ agent, isStale: !current.has(agent) })),
    )
    exposition.add(
      agentInfoMetrics,
      agents.filter((agent) => !isPolled(agent)),
    )
    for (const agent of agents.filter(isPolled)) {
      const { hostname } = agent
      const { deviceState } = evaluateDevice(agent, health, now)
      exposition.add(
        deviceMetrics,
        DEVICE_STATES.map((state) => ({ hostname, state, isCurrent: state === deviceState })),
      )
    }
    exposition.add(hostLabelMetrics, agents.flatMap(listAgentLabels))
    for (const { hostname, info } of current) {
      const unreadable = new Set(Object.keys(info.unreadable ?? {}))
      const omitted = new Map(this.malformedRows.get(hostname))
      for (const [table, rows] of Object.entries(info.leftOut ?? {}))
        omitted.set(table, (omitted.get(table) ?? 0) + rows)
      const problems = [...new Set([...unreadable, ...omitted.keys()])].map((table) => ({
        hostname,
        table,
        isUnreadable: unreadable.has(table),
        omittedRows: omitted.get(table) ?? 0,
      }))
      exposition.add(tableProblemMetrics, problems)
    }
  }

  private async readCurrentAlertingStatus(): Promise<AlertingStatus | undefined> {
    const { handle, health } = this.context
    const status = await readAlertingStatus(handle)
    // Both times are by the master's clock.
    return status && health.markerTime - status.time <= STALE_MS ? status : undefined
  }

  private async collectChecks(status: AlertingStatus | undefined): Promise<void> {
    const { store, exposition } = this.context
    exposition.add(checkMetrics, status?.checks ?? [])
    const results = (await store.validations()).flatMap(({ name, result }) =>
      result ? { ...result, name, time: result.at } : [],
    )
    exposition.add(validationMetrics, results)
  }

  private async collectFlows(): Promise<void> {
    const { handle, store, exposition, now } = this.context
    const [rules, rows, outages] = await Promise.all([
      readIntent(handle),
      store.baseline(),
      readOutageState(handle),
    ])
    exposition.add(flowMetrics, listFlowItems(rules, Baseline.of(rows), outages, now))
  }

  /** Without evaluation, open alerts stay as they are, but a count of 0 would claim that all is well. */
  private async collectAlerts(status: AlertingStatus | undefined): Promise<void> {
    const { handle, store, exposition, now } = this.context
    const open = (await readAlerts(handle)).filter(({ state }) => state !== 'resolved')
    exposition.add(openAlertMetrics, open)
    exposition.add(channelMetrics, listChannelStates(await readDuties(handle), now))
    const silences = (await store.silences()).filter((silence) => isSilenceActive(silence, now)).length
    exposition.add(inEffectMetrics, [{ silences, acceptances: await countAcceptances(handle, now) }])
    if (!status) return
    const counts = ALERT_STATES.filter((state) => state !== 'resolved').flatMap((state) =>
      SEVERITIES.map((severity) => ({
        state,
        severity,
        count: open.filter((alert) => alert.state === state && alert.severity === severity).length,
      })),
    )
    exposition.add(alertCountMetrics, counts)
  }
}

/** Agents report a joined table, such as the BGP prefix counts, under the title of its parent. */
function isReadable({ info: { unreadable = {} } }: AgentRecord, table: string): boolean {
  return !Object.hasOwn(unreadable, table) && !Object.hasOwn(unreadable, getTableTitle(table))
}
