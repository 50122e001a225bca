import { clusterViewSchema } from '../model/cluster/cluster-view-schema.ts'
import type { ClusterView } from '../model/protocol/local-api.ts'
import type { AgentRecord } from '../model/queries/store-reader.ts'
import { BackgroundLoop } from '../platform/daemon/background-loop.ts'
import { readFileIfExists, replaceFile } from '../platform/files.ts'
import { errorMessage, type Logger, type LogLevel } from '../platform/log.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { AlertEngine } from './alerts/engine.ts'
import { CheckScheduler } from './check-scheduler.ts'
import { CheckSource } from './checks/check-source.ts'
import { formatOwnConsoleUrl } from './dispatch/console-link.ts'
import { DeliveryRecordBuffer } from './dispatch/delivery-record-buffer.ts'
import { NotificationDispatcher } from './dispatch/dispatcher.ts'
import {
  type AgentStatusGetter,
  StatusChangeObserver,
  type UnreadableTableLister,
} from './status-change-observer.ts'
import type { NotifierStatus } from './status-file.ts'
import { NotifierRedisConnections, type NotifierStore } from './store/notifier-store.ts'
import { SettingsCache } from './store/settings-cache.ts'
import { ThresholdSource } from './thresholds/threshold-source.ts'
import {
  findLiveMaster,
  getWriteOutageReason,
  type WriteOutage,
  WriteOutageAlarm,
} from './write-outage-alarm.ts'

/** The interval for polling the servers, the agents and the settings. */
const POLL_INTERVAL_MS = 2000
/** The longest that a slow disk may delay a notification. */
const FLUSH_TIMEOUT_MS = 1000

export interface NotifierDeps {
  readonly paths: InstallPaths
  readonly log: Logger
  readonly getAgentStatus: AgentStatusGetter
  readonly listUnreadableTables: UnreadableTableLister
  /** Applies the configured log level. */
  logLevel(level: LogLevel): void
  /** Called after each poll, whether or not it succeeded. */
  onPollEnd(): void
}

/**
 * The notifier of one server. On the master, it records agent and server state, evaluates alerts and
 * delivers events from the change log. On a replica, it stands by. Any server can report a write outage,
 * which cannot pass through the log.
 */
export class Notifier {
  private readonly deps: NotifierDeps
  private readonly local: NotifierRedisConnections
  private readonly observer: StatusChangeObserver
  private alarm = new WriteOutageAlarm()
  private readonly dispatcher: NotificationDispatcher
  private readonly pendingRecords: DeliveryRecordBuffer
  private readonly alerts: AlertEngine
  private readonly settings = new SettingsCache()
  private labelsByHost: ReadonlyMap<string, AgentRecord['labels']> = new Map()
  private polledHosts: ReadonlySet<string> = new Set()
  private loops: readonly BackgroundLoop[] = []
  /** The time of the latest master heartbeat seen here, in milliseconds since the epoch. */
  private lastHeartbeatMs = 0
  private ownConsoleUrl: string | undefined

  constructor(deps: NotifierDeps) {
    this.deps = deps
    this.local = new NotifierRedisConnections(deps.paths)
    this.observer = new StatusChangeObserver(deps.getAgentStatus, deps.listUnreadableTables)
    this.pendingRecords = new DeliveryRecordBuffer(deps.paths.notifierUnrecorded, deps.log)
    const refreshSettings = (store: NotifierStore) =>
      this.settings.refresh(store, () => this.local.reader().agents())
    this.dispatcher = new NotificationDispatcher(this.local, deps.log, deps.paths.notifierLog, {
      getConsoleUrl: () => this.settings.current?.consoleUrl ?? this.ownConsoleUrl,
      record: (records) => this.pendingRecords.add(records),
      flushStore: () => this.flushStore(),
      refreshSettings,
      getSettings: () => this.settings.current!,
    })
    const checks = new CheckSource(deps.paths, deps.log, () => this.local.connectForAlerts())
    this.alerts = new AlertEngine({
      log: deps.log,
      sources: [checks, new ThresholdSource(deps.paths, deps.log)],
      findCause: (conditions, signal) => checks.findCause(conditions, signal),
      listCheckResults: () => checks.listResults(),
      listPendingChecks: () => checks.listPendingChecks(),
      takeLosses: () => checks.takeLosses(),
      findOutageCause: (outage) => checks.findOutageCause(outage),
      getWiring: () => checks.getWiring(),
      areChecksBusy: () => checks.isBusy(),
      connect: () => this.local.connectForAlerts(),
      refreshSettings,
      getSettings: () => this.settings.current,
      getLabels: (hostname) => this.labelsByHost.get(hostname),
      isPolled: (hostname) => this.polledHosts.has(hostname),
      getTime: Date.now,
    })
  }

  start(): void {
    this.alarm = new WriteOutageAlarm(this.readReportedOutage())
    this.pendingRecords.load()
    const { paths, log } = this.deps
    const checks = new CheckScheduler(paths, this.local, log)
    const step = async () => {
      await this.poll()
      return POLL_INTERVAL_MS
    }
    this.loops = [
      new BackgroundLoop('cluster poll', log, step, () => this.deps.onPollEnd()),
      new BackgroundLoop('scheduled checks', log, () => checks.runDueChecks()),
      new BackgroundLoop('alerts', log, () => this.alerts.step()),
    ]
  }

  async stop(): Promise<void> {
    await Promise.all(this.loops.map((loop) => loop.stop()))
    await Promise.all([this.alerts.stop(), this.dispatcher.close()])
    this.local.close()
  }

  /** Polls the state that is not in the change log. */
  private async poll(): Promise<void> {
    const options = { schema: clusterViewSchema }
    const view = await callDaemon(this.deps.paths.ctsAuthSocket, '/v1/view', {}, undefined, options)
    const { store, reader, health, master } = await this.readLocalState().catch((error: unknown) => {
      // Without local Redis, this server is not the master, but it may still have to report that there is
      // none. That needs receivers from an earlier poll.
      if (Object.keys(this.dispatcher.status()).length > 0) this.checkWriteOutage(view, false)
      throw error
    })
    this.ownConsoleUrl = formatOwnConsoleUrl(view.self)
    this.lastHeartbeatMs = health.markerTime
    this.writeStatus(master)
    let agents: Promise<AgentRecord[]> | undefined
    const readAgents = () => (agents ??= reader.agents())
    // Also on a replica, whose first events as the master must not pass a silence.
    const settings = await this.settings.load(store, readAgents)
    if (master) {
      const nodes = await readAgents()
      this.labelsByHost = new Map(nodes.map(({ hostname, labels }) => [hostname, labels]))
      this.polledHosts = new Set(nodes.flatMap(({ hostname, info }) => (info.device ? hostname : [])))
    }
    this.deps.logLevel(settings.logLevel)
    // If nothing evaluates alerts, the events are better than silence.
    const prefersAlerts =
      (await store.hasAlertNotifications()) &&
      (await store.isEvaluatingAlerts(health.writableSince, Date.now()))
    await this.dispatcher.applySettings(settings, prefersAlerts)
    this.checkWriteOutage(view, master)
    if (getWriteOutageReason(view) !== undefined) return
    await this.pendingRecords.flush((records) =>
      callDaemon(this.deps.paths.ctsAuthSocket, '/v1/notifier/record', { do: 'record', records }),
    )
    if (!master) return
    const observed = await store.readObservations()
    const [current, asking, pollers] = await Promise.all([readAgents(), reader.asking(), store.readPollers()])
    const snapshot = { agents: current, asking, pollers, health, view, now: Date.now() }
    await store.writeObservations(this.observer.findChanges(snapshot, observed))
  }

  private async flushStore(): Promise<void> {
    const { paths, log } = this.deps
    await callDaemon(paths.ctsAuthSocket, '/v1/notifier/flush', {}, FLUSH_TIMEOUT_MS).catch(
      (error: unknown) => log.debug(`sending events that may not be on disk: ${errorMessage(error)}`),
    )
  }

  private async readLocalState() {
    const store = await this.local.store()
    const reader = this.local.reader()
    return { store, reader, health: await reader.health(), master: await store.isMaster() }
  }

  /** Reports a write outage or its end. The master does so if it responds; otherwise every server does. */
  private checkWriteOutage(view: ClusterView, master: boolean): void {
    const reason = master || !findLiveMaster(view) ? getWriteOutageReason(view) : undefined
    const event = this.alarm.evaluate(reason, this.lastHeartbeatMs, Date.now())
    if (event) this.dispatcher.sendDirect(event)
    const isOpen = this.dispatcher.releaseDirect(Date.now(), getWriteOutageReason(view) === undefined)
    const isOver = !isOpen && this.alarm.ended !== undefined
    if (isOver) this.alarm.ended = undefined
    if (event || isOver)
      replaceFile(
        this.deps.paths.notifierAlarm,
        JSON.stringify(this.alarm.reported ?? this.alarm.ended ?? null),
      )
  }

  private writeStatus(sends: boolean): void {
    const lanes = this.dispatcher.status()
    const status: NotifierStatus = { pid: process.pid, updated: Date.now(), sends, lanes }
    replaceFile(this.deps.paths.notifierStatus, JSON.stringify(status))
  }

  private readReportedOutage(): WriteOutage | undefined {
    try {
      return JSON.parse(readFileIfExists(this.deps.paths.notifierAlarm) ?? 'null') ?? undefined
    } catch {
      return undefined
    }
  }
}

/** Returns the master's address. Throws if the cluster has no master. */
export function requireMasterAddress({ servers, formed, self }: ClusterView): string {
  const master = formed ? servers.find(({ role }) => role === 'master')?.server : self
  if (master === undefined)
    throw new Error('cannot replicate the notifier settings: the cluster has no master')
  return master
}
