import { AlertStore } from '../alerts/alert-store.ts'
import { BalanceRecorder } from '../alerts/cables/balance-recorder.ts'
import { type CheckSource, createCheckSource } from '../alerts/checks/check-source.ts'
import { AlertEngine } from '../alerts/engine.ts'
import { ThresholdSource } from '../alerts/thresholds/threshold-source.ts'
import { requireServiceSecrets } from '../base/config/secrets.ts'
import { createSecretsKeyReader } from '../base/config/secrets-key.ts'
import { BackgroundLoop } from '../base/platform/daemon/background-loop.ts'
import { replaceStatusFile } from '../base/platform/files.ts'
import { errorMessage, type Logger, type LogLevel } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { callRoute } from '../http/client/call-route.ts'
import type { Event } from '../notifier/channel.ts'
import { ChannelObserver } from '../notifier/channel-observer.ts'
import { ClusterChangeWatch } from '../notifier/cluster-change-watch.ts'
import { withChannelFailureFilters } from '../notifier/config/channel-failure-filters.ts'
import { formatOwnConsoleUrl } from '../notifier/dispatch/console-link.ts'
import { DeliveryRecordBuffer } from '../notifier/dispatch/delivery-record-buffer.ts'
import { NotificationDispatcher } from '../notifier/dispatch/dispatcher.ts'
import { AlertsDuty } from '../notifier/duties/alerts-duty.ts'
import { DutyRoster } from '../notifier/duties/roster.ts'
import { NetqdWatch } from '../notifier/netqd-watch.ts'
import { PeerWriteProbe } from '../notifier/peer-writes.ts'
import { StallWatch } from '../notifier/stall-watch.ts'
import { NotifierStateFile } from '../notifier/state-file.ts'
import {
  type AgentStatusGetter,
  StatusChangeObserver,
  type UnreadableTableLister,
} from '../notifier/status-change-observer.ts'
import type { NotifierStatus } from '../notifier/status-file.ts'
import { MasterConnections } from '../notifier/store/master-connections.ts'
import {
  NotifierRedisConnections,
  NotifierStore,
  type VersionedSettings,
} from '../notifier/store/notifier-store.ts'
import { SettingsCache } from '../notifier/store/settings-cache.ts'
import {
  isFalseAlarm,
  parseOutageStart,
  type WriteOutage,
  WriteOutageAlarm,
} from '../notifier/write-outage-alarm.ts'
import {
  findWriteProblem,
  getWriteOutageReason,
  isHeartbeatFresh,
  mayWriteLocally,
  readWriteRefusal,
  trustsOtherMaster,
} from '../notifier/write-state.ts'
import { STEP_MS } from '../protocol/alerts/timing.ts'
import { clusterViewSchema } from '../protocol/cluster/cluster-view-schema.ts'
import type { ClusterView } from '../protocol/cluster/local-api.ts'
import { clusterViewRoute, flushMajorityRoute } from '../protocol/cluster/routes.ts'
import { recordDeliveriesRoute } from '../protocol/query/relay-routes.ts'
import type { AgentRecord, StoreHealth } from '../protocol/read-model.ts'
import { acceptanceSetting } from '../settings/acceptances/schema.ts'
import { StoreWatcher } from '../store/client/store-watcher.ts'
import { type MemberDirectory, readMemberDirectory } from '../store/ingest/member-login.ts'
import type { LocalStoreReader } from '../store/read/reader.ts'

/**
 * The interval for reading the servers and the agents, whose silence nothing announces. It is the longer one
 * while the cluster rests and no node is about to change its status.
 */
const POLL_INTERVAL_MS = { watchful: 2000, resting: 5000 }
/** With the longer interval, a cts-auth that hangs in an outage still lets the alarm go out within 30 s. */
const VIEW_TIMEOUT_MS = 4000
/** A notifier that stalls in every poll must still raise the alarm. */
const MAX_DISCARDED_POLLS = 3
/** A duty that keeps changing hands is read this often. */
const DUTY_BATCH_MS = 200
/** The longest that a slow disk may delay a notification. */
const FLUSH_TIMEOUT_MS = 1000
/** Alerts compare the times in the log with this server's clock. */
const MAX_CLOCK_OFFSET_MS = 15_000
/** Stands for a standalone server that has no address of its own. */
const UNKNOWN_ADDRESS = '127.0.0.1'
const NO_HEARTBEAT_REASON = "the master's cts-auth is down or stuck"
const NO_SETTINGS: VersionedSettings = { version: 0, text: '' }

interface LocalState {
  readonly store: NotifierStore
  readonly reader: LocalStoreReader
  readonly health: StoreHealth
  readonly master: boolean
  readonly members: MemberDirectory
}

export interface NotifierDeps {
  readonly paths: InstallPaths
  readonly log: Logger
  /** This server's address, if it is configured. */
  readonly address?: string | undefined
  /** The source address of connections to the other servers. */
  readonly localAddress?: string | undefined
  readonly getAgentStatus: AgentStatusGetter
  readonly listUnreadableTables: UnreadableTableLister
  /** Applies the configured log level. */
  logLevel(level: LogLevel): void
  /** Called after each poll, whether or not it succeeded. */
  onPollEnd(): void
}

/**
 * The notifier of one server. It records agent and server state, evaluates alerts and delivers events from
 * the change log, as far as it holds these duties. The master normally holds them all. Any server can report
 * a write outage, which cannot pass through the log.
 */
export class Notifier {
  private readonly deps: NotifierDeps
  private readonly watcher: StoreWatcher
  private readonly local: NotifierRedisConnections
  private readonly masters: MasterConnections
  private readonly roster: DutyRoster
  private readonly alertsDuty: AlertsDuty
  private readonly netqd: NetqdWatch
  private readonly observer: StatusChangeObserver
  private readonly channelObserver = new ChannelObserver()
  private alarm = new WriteOutageAlarm()
  /** For a master that accepts writes without its cts-auth. No server records any status meanwhile. */
  private heartbeatAlarm = new WriteOutageAlarm(undefined, 'heartbeat')
  private readonly dispatcher: NotificationDispatcher
  private readonly pendingRecords: DeliveryRecordBuffer
  private readonly checks: CheckSource
  private readonly thresholds: ThresholdSource
  private readonly alerts: AlertEngine
  private readonly settings: SettingsCache
  private readonly fallbackSettings: SettingsCache
  private readonly savedSettings: NotifierStateFile<VersionedSettings>
  private readonly savedAlarm: NotifierStateFile<WriteOutage>
  private readonly savedHeartbeatAlarm: NotifierStateFile<WriteOutage>
  private readonly peerProbe: PeerWriteProbe
  private hasReceivers = false
  /** False while the cluster may still be starting. */
  private hasSeenWrites = false
  /** False if the latest write problem was reported by a master that this server reaches. */
  private mayBeCutOff = true
  /** The consecutive polls that found a write problem while this process stalled. */
  private stalledPolls = 0
  private labelsByHost: ReadonlyMap<string, AgentRecord['labels']> = new Map()
  private loops: readonly BackgroundLoop[] = []
  /** The time of the latest master heartbeat seen here, in milliseconds since the epoch. */
  private lastHeartbeatMs = 0
  /** Why this replica should leave the alerts to another server. */
  private replicaProblem: string | undefined
  private ownConsoleUrl: string | undefined

  constructor(deps: NotifierDeps) {
    this.deps = deps
    const readKey = createSecretsKeyReader(deps.paths)
    this.settings = new SettingsCache(readKey)
    this.fallbackSettings = new SettingsCache(readKey)
    this.watcher = new StoreWatcher(
      { paths: deps.paths, secrets: () => requireServiceSecrets(deps.paths) },
      deps.log,
    )
    this.local = new NotifierRedisConnections(deps.paths)
    this.observer = new StatusChangeObserver(deps.getAgentStatus, deps.listUnreadableTables)
    this.pendingRecords = new DeliveryRecordBuffer(deps.paths.notifierUnrecorded, deps.log)
    this.savedSettings = new NotifierStateFile(deps.paths.notifierSettings, deps.log)
    this.savedAlarm = new NotifierStateFile(deps.paths.notifierAlarm, deps.log)
    this.savedHeartbeatAlarm = new NotifierStateFile(deps.paths.notifierHeartbeatAlarm, deps.log)
    this.peerProbe = new PeerWriteProbe({
      paths: deps.paths,
      log: deps.log,
      localAddress: deps.localAddress,
      readSecrets: () => requireServiceSecrets(deps.paths),
    })
    this.netqd = new NetqdWatch(deps.paths.netqdSocket)
    this.masters = new MasterConnections(deps.paths, this.local, deps.localAddress)
    this.roster = new DutyRoster({
      log: deps.log,
      masters: this.masters,
      connectLocally: () => this.local.connectForAlerts(),
      getSelf: () => deps.address ?? this.peerProbe.self ?? UNKNOWN_ADDRESS,
      getTime: () => performance.now(),
    })
    this.alertsDuty = new AlertsDuty(this.roster, () => this.findEvaluationProblem())
    const refreshSettings = (store: NotifierStore) =>
      this.settings.refresh(store, () => this.local.reader().agents())
    this.dispatcher = new NotificationDispatcher(this.roster, deps.log, deps.paths.notifierLog, {
      getConsoleUrl: () => this.settings.current?.consoleUrl ?? this.ownConsoleUrl,
      record: (records) => this.pendingRecords.add(records),
      flushStore: () => this.flushStore(),
      refreshSettings,
      getSettings: () => withChannelFailureFilters(this.settings.current ?? this.fallbackSettings.current!),
      watchLog: () => this.watcher.watch((keys) => [keys.log]),
      isRefuted: (event) => this.refuteAlarm(event),
    })
    this.checks = createCheckSource(
      deps.paths,
      deps.log,
      () => this.roster.openMaster('alerts'),
      this.watcher,
    )
    this.thresholds = new ThresholdSource(deps.paths, deps.log)
    this.alerts = new AlertEngine({
      sources: [this.checks, this.thresholds],
      checks: this.checks,
      openStore: async () => {
        const isOnDuty = await this.alertsDuty.review()
        const connection = isOnDuty ? this.roster.openMaster('alerts') : this.local.connectForAlerts()
        const store = new AlertStore(await connection)
        await refreshSettings(store.notifier)
        return Object.assign(store, { isOnDuty })
      },
      getSettings: () => this.settings.current,
      getLabels: (hostname) => this.labelsByHost.get(hostname),
      getTime: Date.now,
    })
  }

  start(): void {
    this.alarm = new WriteOutageAlarm(this.savedAlarm.read())
    this.heartbeatAlarm = new WriteOutageAlarm(this.savedHeartbeatAlarm.read(), 'heartbeat')
    this.pendingRecords.load()
    const { paths, log } = this.deps
    const { watcher, roster } = this
    const cluster = new ClusterChangeWatch(paths.ctsAuthSocket)
    const stepAlerts = async () =>
      Math.min(await this.alerts.step(), this.alertsDuty.isInDoubt ? STEP_MS : Infinity)
    const balances = new BalanceRecorder({
      openIfOnDuty: async () => (this.alertsDuty.wasHeld ? roster.openMaster('alerts') : undefined),
      openReplica: () => this.local.connectForAlerts(),
      getWiring: () => this.checks.getWiring(),
    })
    this.loops = [
      new BackgroundLoop('cable balances', log, () => balances.step()),
      new BackgroundLoop('cluster watch', log, (signal) => cluster.step(signal)),
      new BackgroundLoop('cluster poll', log, () => this.poll(), {
        triggers: [
          cluster.changed,
          roster.changed,
          watcher.watch((keys) => [keys.settings, keys.scalarsChanged, keys.labels, keys.hosts, keys.asking]),
        ],
        // A server's status counts once two polls agree, so they must not follow each other closely.
        minPauseMs: POLL_INTERVAL_MS.watchful,
        afterStep: () => this.deps.onPollEnd(),
      }),
      new BackgroundLoop('duties', log, () => roster.step(), {
        triggers: [roster.enlisted, watcher.watch((keys) => [keys.cursors])],
        minPauseMs: DUTY_BATCH_MS,
      }),
      new BackgroundLoop('alerts', log, stepAlerts, {
        triggers: [
          ...[roster.changed, this.checks.changed, this.thresholds.changed],
          watcher.watch((keys) => [
            keys.log,
            keys.settings,
            keys.scalarsChanged,
            keys.control(acceptanceSetting.key),
          ]),
        ],
        minPauseMs: STEP_MS,
      }),
    ]
  }

  async stop(): Promise<void> {
    await Promise.all(this.loops.map((loop) => loop.stop()))
    await Promise.all([this.alerts.stop(), this.dispatcher.close()])
    await this.watcher.close()
    this.masters.close()
    this.local.close()
    const files = [
      this.savedSettings,
      this.savedAlarm,
      this.savedHeartbeatAlarm,
      this.peerProbe,
      this.pendingRecords,
    ]
    await Promise.all(files.map(({ written }) => written))
  }

  /**
   * Polls the state that is not in the change log. The alarm needs neither cts-auth nor Redis.
   * @returns the delay until the next poll, in milliseconds
   */
  private async poll(): Promise<number> {
    const isResting = await this.observe()
    return POLL_INTERVAL_MS[isResting ? 'resting' : 'watchful']
  }

  /** @returns true if nothing is about to change */
  private async observe(): Promise<boolean> {
    using stalls = new StallWatch()
    if (!this.checks.hasJustAnswered() || this.netqd.problem !== undefined) this.netqd.ask()
    const options = { schema: clusterViewSchema }
    const request = { acceptsResting: true }
    const viewCall = callRoute(
      this.deps.paths.ctsAuthSocket,
      clusterViewRoute,
      request,
      VIEW_TIMEOUT_MS,
      options,
    )
    const localRead = this.readLocalState()
    const [seen, local] = await Promise.all([viewCall.catch(() => {}), localRead.catch(() => {})])
    if (seen?.servers.length === 0) {
      await this.withdrawAlarm(seen.acceptsWrites === true)
      return false
    }
    this.replicaProblem = local?.master === false ? findReplicaProblem(seen ?? undefined, local) : undefined
    if (seen) this.peerProbe.updateMembers(seen, local?.members)
    let agents: Promise<AgentRecord[]> | undefined
    const readAgents = () => (agents ??= this.local.reader().agents())
    try {
      if (local) await this.applyStoredSettings(local, readAgents)
    } finally {
      if (!this.hasReceivers) await this.applySavedSettings()
      await this.checkWriteOutage(seen ?? undefined, local ?? undefined, stalls)
    }
    const view = await viewCall
    const { reader, health, master } = await localRead
    this.ownConsoleUrl = formatOwnConsoleUrl(view.reachableAt ?? view.self)
    this.writeStatus(master)
    if (getWriteOutageReason(view) !== undefined) return false
    await this.pendingRecords.flush((records) =>
      callRoute(this.deps.paths.ctsAuthSocket, recordDeliveriesRoute, {
        do: 'record',
        records: [...records],
      }),
    )
    const store = await this.openIfOnDuty()
    const isResting = view.isResting === true && this.netqd.problem === undefined
    if (!store) return isResting
    const observed = await store.readObservations()
    const [current, asking, pollers] = await Promise.all([readAgents(), reader.asking(), store.readPollers()])
    const [serverHosts, audit] = await Promise.all([store.readServerHosts(), store.readAuditState()])
    const snapshot = { agents: current, asking, pollers, serverHosts, audit, health, view, now: Date.now() }
    await store.writeObservations(this.observer.findChanges(snapshot, observed))
    await store.writeObservations(this.channelObserver.findChanges(await store.readDuties(), observed))
    return isResting && !this.observer.expectsChange(snapshot, POLL_INTERVAL_MS.resting)
  }

  /** Opens the master's store, if this server evaluates the alerts. */
  private async openIfOnDuty(): Promise<NotifierStore | undefined> {
    if (!(await this.alertsDuty.isHeld())) return undefined
    return new NotifierStore(await this.roster.openMaster('alerts'))
  }

  /** Returns why another server would evaluate the alerts better. */
  private findEvaluationProblem(): string | undefined {
    if (!this.settings.current) return 'its notifier has not read the settings'
    const coldSeconds = this.alertsDuty.wasHeld ? undefined : this.checks.getColdSeconds()
    if (coldSeconds !== undefined) return 'its netqd has not completed the checks'
    return this.replicaProblem ?? this.netqd.problem ?? this.checks.getFailure()
  }

  private async flushStore(): Promise<void> {
    const { paths, log } = this.deps
    await callRoute(paths.ctsAuthSocket, flushMajorityRoute, {}, FLUSH_TIMEOUT_MS).catch((error: unknown) =>
      log.debug(`sending events that may not be on disk: ${errorMessage(error)}`),
    )
  }

  private async readLocalState(): Promise<LocalState> {
    const store = await this.local.store()
    const reader = this.local.reader()
    const members = await readMemberDirectory(await this.local.connectForDelivery())
    return { store, reader, members, health: await reader.health(), master: await store.isMaster() }
  }

  /** Also on a replica, whose first events as the master must not pass a silence. */
  private async applyStoredSettings(
    { store, health, master }: LocalState,
    readAgents: () => Promise<AgentRecord[]>,
  ): Promise<void> {
    const stored = await store.effectiveSettings()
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
      !(await store.mayWithholdAlerts()) && (await store.isEvaluatingAlerts(health.writableSince, Date.now()))
    await this.dispatcher.applySettings(settings, prefersAlerts)
    this.hasReceivers = true
  }

  /** Uses the settings that the previous process saw last, or else the defaults, until the store responds. */
  private async applySavedSettings(): Promise<void> {
    const load = (stored = NO_SETTINGS) =>
      this.fallbackSettings.load({ effectiveSettings: async () => stored }, async () => [])
    const settings = await load(this.savedSettings.read()).catch(() => load())
    await this.dispatcher.applySettings(settings, false, true)
    this.hasReceivers = true
  }

  /** Reports a write outage or its end. A master that responds goes first, and then every server does. */
  private async checkWriteOutage(
    view: ClusterView | undefined,
    local: LocalState | undefined,
    stalls: StallWatch,
  ): Promise<void> {
    const heartbeatMs = local?.health.markerTime || this.lastHeartbeatMs
    const hasNewHeartbeat = this.lastHeartbeatMs !== 0 && heartbeatMs !== this.lastHeartbeatMs
    this.lastHeartbeatMs = heartbeatMs
    const refusal =
      local?.master && !view
        ? await this.local.connectForAlerts().then(readWriteRefusal).catch(errorMessage)
        : undefined
    const found = findWriteProblem(view, local && { isMaster: local.master, hasNewHeartbeat, refusal })
    // The fault may be this server's alone: it is cut off, or its cts-auth or its Redis is down.
    if (found) this.mayBeCutOff = !trustsOtherMaster(view)
    const writes =
      found && this.mayBeCutOff ? await this.peerProbe.findWrites(mayWriteLocally(view)) : undefined
    const problem = writes ? undefined : found
    const lacksHeartbeat = writes
      ? writes.writableSince === undefined
      : !view && local?.master === true && !isHeartbeatFresh(local.health.markerTime, Date.now())
    // A stall makes requests time out whose responses have arrived, and outdates those that were read.
    this.stalledPolls = (problem || lacksHeartbeat) && stalls.hasStalled() ? this.stalledPolls + 1 : 0
    if (this.stalledPolls > 0 && this.stalledPolls <= MAX_DISCARDED_POLLS) return
    this.hasSeenWrites ||= problem === undefined
    const isCertain = problem?.isCertain === true && this.hasSeenWrites
    this.updateAlarms(problem?.reason, isCertain, lacksHeartbeat)
  }

  /**
   * A server that is cut off cannot tell that from an outage. It often cannot reach the receivers either, and
   * by the time it can, the others can tell it. The alarm of a real outage is sent even after its end.
   */
  private async refuteAlarm(event: Event): Promise<boolean> {
    const since = parseOutageStart(event)
    if (since === undefined || !this.mayBeCutOff) return false
    const { writableSince } = (await this.peerProbe.findWritesNow()) ?? {}
    if (writableSince === undefined || !isFalseAlarm(since, writableSince)) return false
    this.deps.log.info('dropping the write outage alarm: the other servers kept writing')
    this.alarm.suspend(true)
    return true
  }

  /**
   * A clone, or a server at a new address, leaves alarms to the members that it reaches. An earlier one may
   * have been delivered, so its recovery follows, but not while that could resolve the members' own alarm.
   */
  private async withdrawAlarm(acceptsWrites: boolean): Promise<void> {
    this.alarm.suspend(this.dispatcher.hasUnsentDirect)
    this.heartbeatAlarm.suspend(this.dispatcher.hasUnsentDirect)
    this.dispatcher.dropDirectFailures()
    if (!acceptsWrites) return
    if (!this.hasReceivers) await this.applySavedSettings()
    this.updateAlarms(undefined)
  }

  /** @param reason undefined if writes succeed */
  private updateAlarms(reason: string | undefined, isCertain?: boolean, lacksHeartbeat = false): void {
    const { alarm, heartbeatAlarm, dispatcher, lastHeartbeatMs } = this
    const now = Date.now()
    const events = [alarm.evaluate(reason, lastHeartbeatMs, now, isCertain)]
    if (reason === undefined) {
      const heartbeatReason = lacksHeartbeat ? NO_HEARTBEAT_REASON : undefined
      // The longer delay outlasts a restart of cts-auth.
      events.push(heartbeatAlarm.evaluate(heartbeatReason, lastHeartbeatMs, now, false))
    } else {
      // Without writes there are no heartbeats, whether or not cts-auth works.
      heartbeatAlarm.suspend(false)
    }
    for (const event of events) if (event) dispatcher.sendDirect(event)
    if (!dispatcher.releaseDirect(now, reason === undefined)) {
      alarm.ended = undefined
      heartbeatAlarm.ended = undefined
    }
    const unsent = dispatcher.hasUnsentDirect && ({ isUnsent: true } as const)
    const toSaved = ({ reported, ended }: WriteOutageAlarm) => (reported ? { ...reported, ...unsent } : ended)
    this.savedAlarm.write(toSaved(alarm))
    this.savedHeartbeatAlarm.write(toSaved(heartbeatAlarm))
  }

  private writeStatus(sends: boolean): void {
    const lanes = this.dispatcher.status()
    const coldSeconds = sends ? undefined : this.checks.getColdSeconds()
    const status: NotifierStatus = { pid: process.pid, updated: Date.now(), sends, lanes, coldSeconds }
    replaceStatusFile(this.deps.paths.notifierStatus, JSON.stringify(status))
  }
}

function findReplicaProblem(view: ClusterView | undefined, { health }: LocalState): string | undefined {
  if (!view) return 'its cts-auth does not respond'
  const isClockOff = Math.abs(Date.now() - health.markerTime) > MAX_CLOCK_OFFSET_MS
  return isClockOff ? "its clock differs from the master's" : undefined
}

/** Returns the master's address. Throws if the cluster has no master. */
export function requireMasterAddress({ servers, formed, self }: ClusterView): string {
  const master = formed ? servers.find(({ role }) => role === 'master')?.server : self
  if (master === undefined)
    throw new Error('cannot replicate the notifier settings: the cluster has no master')
  return master
}
