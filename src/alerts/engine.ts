import { randomUUID } from 'node:crypto'
import type { Labels } from '../base/text/net/labels.ts'
import type { NotifierSettings } from '../notifier/config/parse.ts'
import type { AlertingStatus } from '../protocol/alerts/alert.ts'
import type { ConditionSource } from '../protocol/alerts/condition.ts'
import { NO_WIRING } from '../protocol/alerts/diagnosis.ts'
import { AFTERMATH_MS, ONSET_MS, REFRESH_MS, STABLE_MS, STEP_MS } from '../protocol/alerts/timing.ts'
import { AlertClock, shiftTimes } from './alert-clock.ts'
import { AlertRouter } from './alert-router.ts'
import { type AlertCheckpoint, type AlertStore, hasSameRows, listVerdictChanges } from './alert-store.ts'
import { CauseSearch } from './cause-search.ts'
import type { CheckSource } from './checks/check-source.ts'
import { recordVerdicts } from './checks/verdict-recorder.ts'
import { MAX_CONDITIONS } from './condition-table.ts'
import { EventSource } from './event-source.ts'
import { listSettledRemovals } from './leftovers.ts'
import { NetworkGraph } from './network-graph.ts'
import { NO_LOSS_UPDATE, toBriefSource } from './outages/loss-feed.ts'
import { OutageRecorder } from './outages/recorder.ts'
import type { TrackedCondition } from './tracked-condition.ts'
import { isOpen, listReported } from './tracked-condition.ts'
import { AlertTracker } from './tracker.ts'
import { Watermarks } from './watermarks.ts'

export type AlertEngineStore = Omit<AlertStore, 'notifier'> & {
  readonly notifier: Pick<AlertStore['notifier'], 'isMaster'>
  /** Whether this server evaluates, in which case the store is the master's. By default, the master does. */
  readonly isOnDuty?: boolean
}

export interface AlertEngineDeps {
  /** The sources other than events. */
  readonly sources: readonly ConditionSource[]
  /** The one among them that also knows the wiring, the losses and their causes. */
  readonly checks?: CheckSource
  /** Rejects if the local Redis is unreachable. */
  openStore(): Promise<AlertEngineStore>
  /** Returns undefined until the settings have been read. */
  getSettings(): NotifierSettings | undefined
  getLabels?(hostname: string): Labels | undefined
  getTime(): number
}

/** The state of one term on duty. */
interface Term {
  readonly tracker: AlertTracker
  readonly events: EventSource
  readonly causes: CauseSearch
  readonly outages: OutageRecorder
  saved: AlertCheckpoint
  savedAt: number
  /** When an alert, a condition or an outage last changed, or the term began. */
  changedAt: number
  /** A write that has not been confirmed. The state does not advance until it is. */
  unsaved?: AlertCheckpoint | undefined
}

/**
 * Evaluates alerts on one server, normally the master. A notification is the change of an alert's row,
 * written in one call with all other state. A failover therefore either has both or repeats the step, and a
 * receiver's queue sends only what a replica has.
 */
export class AlertEngine {
  readonly watermarks = new Watermarks()
  private readonly deps: AlertEngineDeps
  private readonly clock = new AlertClock()
  private term: Term | undefined
  private router: AlertRouter | undefined
  private graph = new NetworkGraph(NO_WIRING)

  constructor(deps: AlertEngineDeps) {
    this.deps = deps
  }

  /** Runs one step, and returns the delay until the next one in milliseconds. */
  async step(): Promise<number> {
    const store = await this.deps.openStore()
    const settings = this.deps.getSettings()
    if (!settings || !(store.isOnDuty ?? (await store.notifier.isMaster()))) {
      if (this.term) await this.stop()
      const { outagesRecordedUntil = 0 } = (await store.readStatus()) ?? {}
      // Over a longer time, the losses of one path would merge into one.
      if (settings)
        this.deps.checks?.standBy(Math.max(outagesRecordedUntil, this.deps.getTime() - AFTERMATH_MS))
      return settings ? REFRESH_MS : STEP_MS
    }
    const startedAt = this.deps.getTime()
    const term = await this.resumeTerm(store, startedAt)
    // A step back takes effect in the next step.
    const getTime = () => Math.max(startedAt, this.deps.getTime())
    term.unsaved ??= await this.evaluate(term, store, settings, getTime)
    const now = getTime()
    const hasChanged = !hasSameRows(term.saved, term.unsaved)
    if (hasChanged) term.changedAt = now
    const hasNewVerdicts = listVerdictChanges(term.saved, term.unsaved).length > 0
    if (hasChanged || hasNewVerdicts || Math.abs(now - term.savedAt) >= REFRESH_MS) {
      await store.save(term.saved, term.unsaved, this.buildStatus(term, now))
      term.saved = term.unsaved
      term.savedAt = now
    }
    term.unsaved = undefined
    if (!isBusy(term, now)) return Math.max(STEP_MS, term.savedAt + REFRESH_MS - now)
    this.deps.checks?.hurry()
    return STEP_MS
  }

  async stop(): Promise<void> {
    this.term = undefined
    await Promise.all(this.deps.sources.map((source) => source.stop()))
  }

  /**
   * Loads the state from the store, unless the store still has what this engine wrote last. A step of the
   * clock starts a new term too, which resets every timer.
   */
  private async resumeTerm(store: AlertEngineStore, now: number): Promise<Term> {
    const revision = await store.readRevision()
    // A write can succeed although its reply is lost.
    if (this.term?.unsaved?.revision === revision) {
      this.term.saved = this.term.unsaved
      this.term.unsaved = undefined
    }
    const isOwn = this.term?.saved.revision === revision
    const status = isOwn ? undefined : await store.readStatus()
    if (status) this.clock.resume(status)
    const shift = this.clock.follow(now)
    if (this.term && isOwn && !shift) return this.term
    if (this.term) await this.stop()
    const saved = await store.load()
    const { state, record } = shiftTimes(saved, now, shift)
    const open = [...state.conditions.values()].filter(isOpen)
    const pending = open.filter(
      ({ alertId, isAccepted }) => !isAccepted && state.alerts.get(alertId)?.state !== 'firing',
    )
    for (const source of this.deps.sources) {
      const own = pending.filter(({ condition }) => condition.source === source.name)
      source.start(listReported(open, source.name), new Set(own.map(({ condition }) => condition.key)))
    }
    this.term = {
      tracker: new AlertTracker(state, now),
      events: new EventSource(saved.cursor, listReported(open, 'event')),
      causes: new CauseSearch(this.deps.checks),
      outages: new OutageRecorder(record, now),
      saved,
      savedAt: 0,
      changedAt: now,
    }
    return this.term
  }

  private async evaluate(
    term: Term,
    store: AlertEngineStore,
    settings: NotifierSettings,
    getTime: () => number,
  ): Promise<AlertCheckpoint> {
    const { tracker, events, causes, outages, saved } = term
    await events.poll(store, getTime())
    const firing = [...saved.state.alerts.values()].filter(({ state }) => state === 'firing')
    const acknowledged = await store.readAcknowledged(firing.map(({ id }) => id))
    const acceptances = await store.readAcceptances()
    const now = getTime()
    for (const { condition } of listSettledRemovals(saved.state.conditions.values(), acceptances, now))
      events.dismissRemoval(condition)
    const router = new AlertRouter(settings, now)
    // The router in use has cached its results.
    if (router.signature !== this.router?.signature) this.router = router
    const wiring = this.deps.checks?.getWiring() ?? NO_WIRING
    if (wiring !== this.graph.wiring) this.graph = new NetworkGraph(wiring)
    causes.stepAlerts(saved.state, now)
    this.watermarks.advance(this.deps.checks?.getWatermark() ?? Infinity)
    const losses = this.deps.checks?.takeLosses() ?? NO_LOSS_UPDATE
    const hasAgent = (hostname: string) => events.hasAgent(hostname)
    tracker.step([events, ...this.deps.sources, toBriefSource(losses)], {
      now,
      graph: this.graph,
      router: this.router,
      hasAgent,
      getLabels: (hostname) => this.deps.getLabels?.(hostname),
      watermarks: this.watermarks,
      isAcknowledged: (id) => acknowledged.has(id),
      findCause: (id) => causes.getCause('alert', id),
      acceptances,
      findSuspect: (id) => causes.getSuspect(id),
      // The cause decides whether a silence applies to the alert.
      isSearching: (id) => causes.isRunning(id) || (router.hasSilences && causes.isQueued(id)),
      removedNodes: events.takeRemovedHosts(),
    })
    const state = tracker.getState()
    causes.stepOutages(saved.record.outages, state.alerts, now)
    outages.step(state, losses, {
      now,
      graph: this.graph,
      hasAgent,
      findCause: (id) => causes.getCause('outage', id),
    })
    // A new master must read the events of the conditions that are not stored yet.
    const cursor = tracker.untrackedCount > 0 ? saved.cursor : events.cursor
    const verdicts = recordVerdicts(saved.verdicts, this.deps.checks?.getVerdicts(), now)
    return { revision: randomUUID(), cursor, state, record: outages.getState(), verdicts }
  }

  private buildStatus({ unsaved, tracker }: Term, time: number): AlertingStatus {
    const problems = this.deps.sources.flatMap((source) => source.getProblem() ?? [])
    if (tracker.untrackedCount > 0 && unsaved!.state.conditions.size >= MAX_CONDITIONS)
      problems.push(
        `${tracker.untrackedCount} conditions exceed the limit of ${MAX_CONDITIONS} and raise no alert`,
      )
    const pendingChecks = this.deps.checks?.listPendingChecks() ?? []
    const { recordedUntil } = unsaved!.record
    const verdictsRecordedUntil = unsaved!.verdicts.recordedUntil
    return {
      time,
      checks: this.deps.checks?.listResults() ?? [],
      ...(pendingChecks.length > 0 && { pendingChecks }),
      problems,
      ...(recordedUntil !== undefined && { outagesRecordedUntil: recordedUntil }),
      ...(verdictsRecordedUntil !== undefined && { verdictsRecordedUntil }),
      ...(this.clock.steps && { clockSteps: this.clock.steps }),
    }
  }
}

/** True while a wait may end at any moment. Later deadlines, such as a silence's end, can be seconds late. */
function isBusy({ saved: { state }, events, tracker, changedAt }: Term, now: number): boolean {
  const isClearing = ({ clearedAt = -Infinity }: TrackedCondition) => now - clearedAt <= STABLE_MS
  return (
    events.hasMore ||
    tracker.untrackedCount > 0 ||
    now - changedAt <= ONSET_MS + STEP_MS ||
    state.alerts.values().some((alert) => alert.state === 'pending') ||
    state.conditions.values().some(isClearing)
  )
}
