import { AlertRouter } from '../../../src/alerts/alert-router.ts'
import { CheckConditions } from '../../../src/alerts/checks/check-conditions.ts'
import { EventSource } from '../../../src/alerts/event-source.ts'
import { NetworkGraph } from '../../../src/alerts/network-graph.ts'
import { LossFeed, toBriefSource } from '../../../src/alerts/outages/loss-feed.ts'
import { OutageRecorder } from '../../../src/alerts/outages/recorder.ts'
import { listReported } from '../../../src/alerts/tracked-condition.ts'
import { AlertTracker } from '../../../src/alerts/tracker.ts'
import { Watermarks } from '../../../src/alerts/watermarks.ts'
import { LiveModel } from '../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../src/checks/monitor/monitor.ts'
import { evaluateLiveness } from '../../../src/network/state/agent-liveness.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { StatusChangeObserver } from '../../../src/notifier/status-change-observer.ts'
import { NO_WIRING } from '../../../src/protocol/alerts/diagnosis.ts'
import { toAlertEvent } from '../../../src/protocol/events/alert-event.ts'
import { ALL_CHECKS } from '../../../src/query/checks/index.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { buildAlertAcceptance } from '../acceptances.ts'
import type { FakeNetwork } from '../query/fake-network.ts'
import { agent, HOUR, healthy, NOW, polledDevice } from '../query/fake-reader.ts'
import type { HistoryFixture } from '../query/history-fixture.ts'

const TABLES = ['link', 'lldp', 'address', 'bgp', 'route', 'probe']
const CHECKS = ALL_CHECKS.filter(({ line }) =>
  /agents|interfaces|mtu|bgp|reachability|redundancy/.test(line.name),
)
const { settings: SETTINGS } = await parseNotifierSections('', 'netq.yml')
const ROTTEN_AFTER_MS = 90_000
const UNREACHABLE_AFTER_MS = 32_000

/** The real model, checks, event source and tracker, over a fake store, change log and clock. */
export class AlertPipeline {
  now = NOW
  readonly network: FakeNetwork
  readonly events = []
  readonly silenced = new Set<string>()
  /** The IDs of the acknowledged alerts. */
  readonly acknowledged = new Set<string>()
  /** The IDs of the accepted alerts, and the other acceptances. */
  readonly accepted = new Set<string>()
  acceptances = []
  /** The tables whose changes the agents report. */
  tables = TABLES
  /** Checks to run beside the usual ones, from the next `failOver` on. */
  furtherChecks = []
  private readonly infoByAgent = new Map<string, object>()
  /** What the search for a cause finds, for every alert. */
  suspect: { hostname: string; isProven?: true } | null | undefined
  /** The intent. */
  rules = []
  /** The polled devices, each with the time until its links and sessions are read. Its tables take longer. */
  readonly pollDelaysMs = new Map<string, number>()
  /** What their pollers report about living devices, unless it is `ok`. */
  readonly deviceStates = new Map<string, 'unreachable' | 'login-refused'>()
  /** Why the poller sends a device no login. */
  withheldReason: string | undefined
  private readonly observed: Record<string, string> = {}
  tracker = new AlertTracker(
    { nextId: 1, alerts: new Map(), conditions: new Map(), pastFaults: new Map() },
    NOW,
  )
  recorder = new OutageRecorder({ outages: new Map(), gaps: new Map(), recordedUntil: undefined }, NOW)
  /** While set, changes are logged but not evaluated. */
  isStalled = false
  /** While set, changes become events, but the checks keep their results, as on a busy server. */
  checksStoppedAt: number | undefined
  /** Lets the model's clock run too, and polls it in every step, which is slower. */
  isDated = false
  /** Records the changes for the tests that read the history. It needs `isDated`. */
  history: HistoryFixture | undefined
  private losses: LossFeed
  private readonly deadSince = new Map<string, number>()
  private readonly log = []
  private readonly inFlight = new Map<string, { at: number; send(): void }>()
  private eventSource = new EventSource('0-0', [])
  private checks: CheckConditions
  private monitor: CheckMonitor
  private graph: NetworkGraph
  private router: AlertRouter | undefined
  private sequence = 0
  private isChanged = true

  constructor(network: FakeNetwork) {
    this.network = network
    this.failOver()
  }

  get alerts() {
    return [...this.tracker.getState().alerts.values()]
  }

  /** The notifications that reached a person. */
  get pages(): string[] {
    return this.events.flatMap(({ recovers, alert }) =>
      recovers || alert.silenced ? [] : `${alert.severity} ${alert.summary}`,
    )
  }

  /** Has the living agents report the rows of `next`, each table after its own delay. */
  report(next: FakeNetwork, dead: readonly string[] = [], getDelayMs = (_table: string) => 0): this {
    for (const host of this.network.agents.keys()) {
      if (dead.includes(host)) {
        this.deadSince.set(host, this.deadSince.get(host) ?? this.now)
        continue
      }
      this.deadSince.delete(host)
      for (const table of this.tables) {
        const pollMs = this.pollDelaysMs.get(host)
        const delayMs =
          pollMs === undefined ? getDelayMs(table) : pollMs + (/link|bgp/.test(table) ? 0 : 45_000)
        const at = this.inFlight.get(`${host} ${table}`)?.at ?? this.now + delayMs
        this.inFlight.set(`${host} ${table}`, { at, send: () => this.push(next, host, table) })
      }
    }
    return this
  }

  /** As `netq decommission`, or as a rename if the host gets a new name. */
  decommission(host: string, newName?: string): this {
    this.network.agents.delete(host)
    for (const table of this.tables) this.network.drop(table, ({ hostname }) => hostname === host)
    const entries = [{ host, text: 'X\tdecommissioned' }]
    if (newName) entries.push({ host: newName, text: `P\tagent\tformer name\t{"name":"${host}"}` })
    for (const entry of entries)
      this.log.push({
        ...entry,
        id: `${this.now}-${this.log.length + 1}`,
        seq: 0,
        changed: this.now,
        before: [],
      })
    this.isChanged = true
    return this
  }

  /** Overrides what an agent reports in its heartbeats. */
  setAgentInfo(host: string, info: object): this {
    this.infoByAgent.set(host, info)
    this.isChanged = true
    return this
  }

  /** A new master has only what was stored. */
  failOver(): this {
    const { nextId, ...maps } = this.tracker.getState()
    const copies = Object.entries(maps).map(([name, map]) => [
      name,
      new Map(JSON.parse(JSON.stringify([...map]))),
    ])
    this.tracker = new AlertTracker({ nextId, ...Object.fromEntries(copies) }, this.now)
    const { conditions } = this.tracker.getState()
    this.eventSource = new EventSource(this.eventSource.cursor, listReported(conditions.values(), 'event'))
    this.checks = new CheckConditions(listReported(conditions.values(), 'check'))
    this.recorder = new OutageRecorder(structuredClone(this.recorder.getState()), this.now)
    this.losses = new LossFeed()
    let position = this.log.length
    const live = new LiveModel(async (onEntry) => {
      while (position < this.log.length) onEntry(this.log[position++])
      return true
    })
    this.monitor = new CheckMonitor([...CHECKS, ...this.furtherChecks], live, {
      now: () => this.now,
      cost: () => 0,
    })
    this.graph = new NetworkGraph(NO_WIRING)
    this.isChanged = true
    return this
  }

  async run(seconds: number, afterStep = () => {}): Promise<this> {
    for (let i = 0; i < seconds; i++) {
      this.now += 1000
      for (const [key, { at, send }] of this.inFlight) if (at <= this.now && this.inFlight.delete(key)) send()
      for (const [host, { seen, info }] of this.network.agents) {
        const isRotten = this.now - (this.deadSince.get(host) ?? this.now) >= ROTTEN_AFTER_MS
        const dated = { seen: this.deadSince.get(host) ?? this.now }
        const record = this.pollDelaysMs.has(host)
          ? this.pollDevice(host)
          : agent(
              host,
              this.isDated ? dated : isRotten ? { seen: NOW - HOUR } : {},
              this.infoByAgent.get(host),
            )
        this.isChanged ||= record.seen !== seen || record.info.device?.state !== info.device?.state
        this.network.agents.set(host, record)
      }
      this.observeDevices()
      if (this.isChanged && !this.isStalled) await this.pollSources()
      this.stepTracker()
      afterStep()
    }
    return this
  }

  private pollDevice(host: string) {
    const isDead = this.now - (this.deadSince.get(host) ?? this.now) >= UNREACHABLE_AFTER_MS
    const state = isDead ? 'unreachable' : (this.deviceStates.get(host) ?? 'ok')
    const times = this.isDated && { answered: this.deadSince.get(host) ?? this.now }
    const withheld = this.withheldReason && { isWithheld: true, reason: this.withheldReason }
    const record = polledDevice(
      host,
      { state, ...times, ...withheld },
      this.isDated ? { seen: this.now } : {},
    )
    return { ...record, info: { ...record.info, ...this.infoByAgent.get(host) } }
  }

  private observeDevices(): void {
    if (this.pollDelaysMs.size === 0) return
    const agents = [...this.network.agents.values()].filter(({ info }) => info.device)
    const state = { agents, asking: [], health: healthy, view: { servers: [] }, now: NOW }
    const observer = new StatusChangeObserver(evaluateLiveness, () => [])
    for (const { table, host, key, row } of observer.findChanges(state, this.observed)) {
      const field = `${table}\t${host}\t${key}`
      const id = `${this.now}-${this.log.length + 1}`
      const text = row ? `P\t${table}\t${key}\t${JSON.stringify(row)}` : `D\t${table}\t${key}`
      this.log.push({ id, host, prev: 0, seq: 0, changed: this.now, text, before: [this.observed[field]] })
      if (row) this.observed[field] = JSON.stringify(row)
      else delete this.observed[field]
      this.isChanged = true
    }
  }

  private push(next: FakeNetwork, host: string, table: string): void {
    const old = readTexts(this.network, host, table)
    const rows = readTexts(next, host, table)
    for (const key of new Set([...old.keys(), ...rows.keys()])) {
      if (old.get(key) === rows.get(key)) continue
      const text = rows.has(key) ? `P\t${table}\t${key}\t${rows.get(key)}` : `D\t${table}\t${key}`
      const id = `${this.now}-${this.log.length + 1}`
      const changed = this.isDated ? this.now : NOW - HOUR
      this.log.push({ id, host, prev: 1, seq: 2, changed, text, before: [old.get(key)] })
      this.history?.write(this.now, host, 1, text)
      this.isChanged = true
    }
    this.network.drop(table, ({ hostname }) => hostname === host)
    for (const text of rows.values()) this.network.put(table, host, JSON.parse(text))
  }

  private async pollSources(): Promise<void> {
    const { network } = this
    const store = {
      log: { readAfter: async (after, count) => this.log.slice(Number(after.split('-')[1])).slice(0, count) },
      readHosts: async () => [...network.agents.keys()],
      readRows: async (rows) =>
        rows.map(
          ({ hostname, table, key }) =>
            this.observed[`${table}\t${hostname}\t${key}`] ?? readTexts(network, hostname, table).get(key),
        ),
      readRowKeys: async (table, host) => [...readTexts(network, host, table).keys()],
      readRestoreTime: async () => 0,
    }
    do await this.eventSource.poll(store, this.now)
    while (this.eventSource.cursor !== (this.log.at(-1)?.id ?? '0-0'))
    const none = async () => []
    this.history?.advance(this.now)
    const history = this.history?.history ?? new LocalHistory('/nowhere', 'ts01')
    const settings = {
      acceptances: none,
      intent: async () => this.rules,
      customChecks: none,
      blueprint: async () => undefined,
    }
    const at = this.isDated ? this.now : NOW
    while (this.isChanged && this.checksStoppedAt === undefined) {
      const progress = await this.monitor.poll(
        this.sequence++,
        { store: network.reader({ ...healthy, markerTime: at - 500 }), history, ...settings },
        at,
      )
      this.checks.update(progress)
      this.losses.update(progress)
      if (progress.wiring) this.graph = new NetworkGraph(progress.wiring)
      this.isChanged = progress.hasMore || progress.baselineEdit !== undefined
      if (!progress.baselineEdit) continue
      network.save(progress.baselineEdit)
      const id = `${this.now}-${this.log.length + 1}`
      this.log.push({ id, host: 'cluster', seq: 0, text: 'D\tbaseline\trevision', before: [] })
    }
  }

  private stepTracker(): void {
    const { now, checks } = this
    const silences = [...this.silenced].map((hostname) => ({
      name: hostname,
      rule: { hostname },
      until: Infinity,
    }))
    const router = new AlertRouter({ ...SETTINGS, silences }, now)
    if (router.signature !== this.router?.signature) this.router = router
    const before = this.tracker.getState().alerts
    const losses = this.losses.take()
    const watermarks = new Watermarks()
    watermarks.offer([...this.network.agents.values()], now)
    watermarks.advance(this.checksStoppedAt ?? Infinity)
    const context = {
      now,
      graph: this.graph,
      router: this.router,
      hasAgent: (hostname) => this.network.agents.has(hostname),
      watermarks,
      isAcknowledged: (id) => this.acknowledged.has(id),
      acceptances: [
        ...this.acceptances,
        ...[...this.accepted].map((id) => buildAlertAcceptance(id, this.tracker.getState().alerts.get(id))),
      ],
      findCause: () => undefined,
      findSuspect: () => this.suspect,
      isSearching: () => false,
      removedNodes: this.eventSource.takeRemovedHosts(),
    }
    this.tracker.step(
      [this.eventSource, Object.assign(checks, { name: 'check' }), toBriefSource(losses)],
      context,
    )
    this.recorder.step(this.tracker.getState(), losses, context)
    this.events.push(...this.alerts.flatMap((alert) => toAlertEvent(before.get(alert.id), alert, now) ?? []))
  }
}

function readTexts(network: FakeNetwork, host: string, table: string): Map<string, string> {
  const rows = network.rows(table).filter(({ hostname }) => hostname === host)
  return new Map(rows.map(({ row }) => [formatRowKey(findTable(table)!, row), JSON.stringify(row)]))
}
