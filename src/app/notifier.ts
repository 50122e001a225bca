import { type CheckSource, createCheckSource } from '../alerting/checks/check-source.ts'
import { AlertStore } from '../alerting/engine/alert-store.ts'
import { AlertEngine } from '../alerting/engine/engine.ts'
import { ThresholdSource } from '../alerting/thresholds/threshold-source.ts'
import { clusterViewSchema } from '../contracts/cluster/cluster-view-schema.ts'
import type { ClusterView } from '../contracts/protocol/local-api.ts'
import type { AgentRecord, StoreHealth } from '../contracts/queries/store-reader.ts'
import { CheckScheduler } from '../notifier/check-scheduler.ts'
import { formatOwnConsoleUrl } from '../notifier/dispatch/console-link.ts'
import { DeliveryRecordBuffer } from '../notifier/dispatch/delivery-record-buffer.ts'
import { NotificationDispatcher } from '../notifier/dispatch/dispatcher.ts'
import { PeerWriteProbe } from '../notifier/peer-writes.ts'
import { NotifierStateFile } from '../notifier/state-file.ts'
import {
  type AgentStatusGetter,
  StatusChangeObserver,
  type UnreadableTableLister,
} from '../notifier/status-change-observer.ts'
import type { NotifierStatus } from '../notifier/status-file.ts'
import {
  NotifierRedisConnections,
  type NotifierStore,
  type VersionedSettings,
} from '../notifier/store/notifier-store.ts'
import { SettingsCache } from '../notifier/store/settings-cache.ts'
import { type WriteOutage, WriteOutageAlarm } from '../notifier/write-outage-alarm.ts'
import { findWriteProblem, getWriteOutageReason, readWriteRefusal } from '../notifier/write-state.ts'
import { BackgroundLoop } from '../platform/daemon/background-loop.ts'
import { replaceStatusFile } from '../platform/files.ts'
import { errorMessage, type Logger, type LogLevel } from '../platform/log.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import type { InstallPaths } from '../platform/paths.ts'
import type { LocalStoreReader } from '../store/read/reader.ts'

/** The interval for polling the servers, the agents and the settings. */
const POLL_INTERVAL_MS = 2000
/** The longest that a slow disk may delay a notification. */
const FLUSH_TIMEOUT_MS = 1000
const NO_SETTINGS: VersionedSettings = { version: 0, text: '' }

interface LocalState {
  readonly store: NotifierStore
  readonly reader: LocalStoreReader
  readonly health: StoreHealth
  readonly master: boolean
}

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
  private readonly checks: CheckSource
  private readonly alerts: AlertEngine
  private readonly settings = new SettingsCache()
  private readonly fallbackSettings = new SettingsCache()
  private readonly savedSettings: NotifierStateFile<VersionedSettings>
  private readonly savedAlarm: NotifierStateFile<WriteOutage>
  private readonly peerProbe: PeerWriteProbe
  private hasReceivers = false
  /** False while the cluster may still be starting. */
  private hasSeenWrites = false
  private labelsByHost: ReadonlyMap<string, AgentRecord['labels']> = new Map()
  private loops: readonly BackgroundLoop[] = []
  /** The time of the latest master heartbeat seen here, in milliseconds since the epoch. */
  private lastHeartbeatMs = 0
  private ownConsoleUrl: string | undefined

  constructor(deps: NotifierDeps) {
    this.deps = deps
    this.local = new NotifierRedisConnections(deps.paths)
    this.observer = new StatusChangeObserver(deps.getAgentStatus, deps.listUnreadableTables)
    this.pendingRecords = new DeliveryRecordBuffer(deps.paths.notifierUnrecorded, deps.log)
    this.savedSettings = new NotifierStateFile(deps.paths.notifierSettings, deps.log)
    this.savedAlarm = new NotifierStateFile(deps.paths.notifierAlarm, deps.log)
    this.peerProbe = new PeerWriteProbe(deps.paths.notifierPeers, deps.log)
    const refreshSettings = (store: NotifierStore) =>
      this.settings.refresh(store, () => this.local.reader().agents())
    this.dispatcher = new NotificationDispatcher(this.local, deps.log, deps.paths.notifierLog, {
      getConsoleUrl: () => this.settings.current?.consoleUrl ?? this.ownConsoleUrl,
      record: (records) => this.pendingRecords.add(records),
      flushStore: () => this.flushStore(),
      refreshSettings,
      getSettings: () => this.settings.current ?? this.fallbackSettings.current!,
    })
    this.checks = createCheckSource(deps.paths, deps.log, () => this.local.connectForAlerts())
    this.alerts = new AlertEngine({
      sources: [this.checks, new ThresholdSource(deps.paths, deps.log)],
      checks: this.checks,
      openStore: async () => {
        const store = new AlertStore(await this.local.connectForAlerts())
        await refreshSettings(store.notifier)
        return store
      },
      getSettings: () => this.settings.current,
      getLabels: (hostname) => this.labelsByHost.get(hostname),
      getTime: Date.now,
    })
  }

  start(): void {
    this.alarm = new WriteOutageAlarm(this.savedAlarm.read())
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
    const files = [this.savedSettings, this.savedAlarm, this.peerProbe, this.pendingRecords]
    await Promise.all(files.map(({ written }) => written))
  }

  /** Polls the state that is not in the change log. The alarm needs neither cts-auth nor Redis. */
  private async poll(): Promise<void> {
    const options = { schema: clusterViewSchema }
    const viewCall = callDaemon(this.deps.paths.ctsAuthSocket, '/v1/view', {}, undefined, options)
    const localRead = this.readLocalState()
    const [seen, local] = await Promise.all([viewCall.catch(() => {}), localRead.catch(() => {})])
    if (seen?.servers.length === 0) return this.withdrawAlarm(seen.acceptsWrites === true)
    if (seen) this.peerProbe.updatePeers(seen)
    let agents: Promise<AgentRecord[]> | undefined
    const readAgents = () => (agents ??= this.local.reader().agents())
    try {
      if (local) await this.applyStoredSettings(local, readAgents)
    } finally {
      if (!this.hasReceivers) await this.applySavedSettings()
      await this.checkWriteOutage(seen ?? undefined, local ?? undefined)
    }
    const [view, { store, reader, health, master }] = [await viewCall, await localRead]
    this.ownConsoleUrl = formatOwnConsoleUrl(view.reachableAt ?? view.self)
    this.writeStatus(master)
    if (getWriteOutageReason(view) !== undefined) return
    await this.pendingRecords.flush((records) =>
      callDaemon(this.deps.paths.ctsAuthSocket, '/v1/notifier/record', { do: 'record', records }),
    )
    if (!master) return
    const observed = await store.readObservations()
    const [current, asking, pollers] = await Promise.all([readAgents(), reader.asking(), store.readPollers()])
    const serverHosts = await store.readServerHosts()
    const snapshot = { agents: current, asking, pollers, serverHosts, health, view, now: Date.now() }
    await store.writeObservations(this.observer.findChanges(snapshot, observed))
  }

  private async flushStore(): Promise<void> {
    const { paths, log } = this.deps
    await callDaemon(paths.ctsAuthSocket, '/v1/notifier/flush', {}, FLUSH_TIMEOUT_MS).catch(
      (error: unknown) => log.debug(`sending events that may not be on disk: ${errorMessage(error)}`),
    )
  }

  private async readLocalState(): Promise<LocalState> {
    const store = await this.local.store()
    const reader = this.local.reader()
    return { store, reader, health: await reader.health(), master: await store.isMaster() }
  }

  /** Also on a replica, whose first events as the master must not pass a silence. */
  private async applyStoredSettings(
    { store, health, master }: LocalState,
    readAgents: () => Promise<AgentRecord[]>,
  ): Promise<void> {
    const stored = await store.settings()
    // An empty replica has yet to copy the settings.
    if (!master && health.markerTime === 0) return
    const settings = await this.settings.load(store, readAgents)
    this.savedSettings.write(stored)
    const nodes = await readAgents()
    this.labelsByHost = new Map(nodes.map(({ hostname, labels }) => [hostname, labels]))
    this.alerts.watermarks.offer(nodes, Date.now())
    this.deps.logLevel(settings.logLevel)
    // If nothing evaluates alerts, the events are better than silence.
    const prefersAlerts =
      (await store.hasAlertNotifications()) &&
      (await store.isEvaluatingAlerts(health.writableSince, Date.now()))
    await this.dispatcher.applySettings(settings, prefersAlerts)
    this.hasReceivers = true
  }

  /** Uses the settings that the previous process saw last, or else the defaults, until the store responds. */
  private async applySavedSettings(): Promise<void> {
    const load = (stored = NO_SETTINGS) =>
      this.fallbackSettings.load({ settings: async () => stored }, async () => [])
    const settings = await load(this.savedSettings.read()).catch(() => load())
    await this.dispatcher.applySettings(settings, false, true)
    this.hasReceivers = true
  }

  /** Reports a write outage or its end. A master that responds goes first, and then every server does. */
  private async checkWriteOutage(
    view: ClusterView | undefined,
    local: LocalState | undefined,
  ): Promise<void> {
    const heartbeatMs = local?.health.markerTime || this.lastHeartbeatMs
    const hasNewHeartbeat = this.lastHeartbeatMs !== 0 && heartbeatMs !== this.lastHeartbeatMs
    this.lastHeartbeatMs = heartbeatMs
    const refusal =
      local?.master && !view
        ? await this.local.connectForAlerts().then(readWriteRefusal).catch(errorMessage)
        : undefined
    const found = findWriteProblem(view, local && { isMaster: local.master, hasNewHeartbeat, refusal })
    // Without cts-auth, the fault may be this server's alone.
    const isRefuted = found !== undefined && !view && !local?.master && (await this.peerProbe.confirmWrites())
    const problem = isRefuted ? undefined : found
    this.hasSeenWrites ||= problem === undefined
    const isCertain = problem?.isCertain === true && this.hasSeenWrites
    this.updateAlarm(problem?.reason, isCertain)
  }

  /**
   * A clone, or a server at a new address, leaves alarms to the members that it reaches. An earlier one may
   * have been delivered, so its recovery follows, but not while that could resolve the members' own alarm.
   */
  private async withdrawAlarm(acceptsWrites: boolean): Promise<void> {
    this.alarm.suspend(this.dispatcher.hasUnsentDirect)
    this.dispatcher.dropDirectFailures()
    if (!acceptsWrites) return
    if (!this.hasReceivers) await this.applySavedSettings()
    this.updateAlarm(undefined)
  }

  /** @param reason undefined if writes succeed */
  private updateAlarm(reason: string | undefined, isCertain?: boolean): void {
    const event = this.alarm.evaluate(reason, this.lastHeartbeatMs, Date.now(), isCertain)
    if (event) this.dispatcher.sendDirect(event)
    if (!this.dispatcher.releaseDirect(Date.now(), reason === undefined)) this.alarm.ended = undefined
    const { reported, ended } = this.alarm
    const unsent = this.dispatcher.hasUnsentDirect && ({ isUnsent: true } as const)
    this.savedAlarm.write(reported ? { ...reported, ...unsent } : ended)
  }

  private writeStatus(sends: boolean): void {
    const lanes = this.dispatcher.status()
    const coldSeconds = sends ? undefined : this.checks.getColdSeconds()
    const status: NotifierStatus = { pid: process.pid, updated: Date.now(), sends, lanes, coldSeconds }
    replaceStatusFile(this.deps.paths.notifierStatus, JSON.stringify(status))
  }
}

/** Returns the master's address. Throws if the cluster has no master. */
export function requireMasterAddress({ servers, formed, self }: ClusterView): string {
  const master = formed ? servers.find(({ role }) => role === 'master')?.server : self
  if (master === undefined)
    throw new Error('cannot replicate the notifier settings: the cluster has no master')
  return master
}
