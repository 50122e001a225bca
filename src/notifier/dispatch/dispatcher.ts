import { hostname } from 'node:os'
import { BackgroundLoop } from '../../base/platform/daemon/background-loop.ts'
import type { Trigger } from '../../base/platform/daemon/trigger.ts'
import { ChangeSignal } from '../../base/platform/daemon/trigger.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { Event } from '../channel.ts'
import { createChannel, listReceivers, type Receiver } from '../channels/index.ts'
import type { NotifierSettings } from '../config/parse.ts'
import { DeliveryDuty } from '../duties/delivery-duty.ts'
import type { Term } from '../duties/duty.ts'
import type { DutyRoster } from '../duties/roster.ts'
import { AlertRowReader } from '../store/alert-rows.ts'
import { ClusterDamper, listReleased } from './cluster-damper.ts'
import { MISSED_ALERT_FORMS } from './missed-alerts.ts'
import { ReceiverQueue, type ReceiverStatus } from './receiver-queue.ts'
import type { ReceiverQueueDeps } from './receiver-sender.ts'
import { routeEvent } from './routing.ts'

/** The entries that arrive within this time of a queue's step are read together. */
const READ_BATCH_MS = 200

type QueueHooks = Pick<ReceiverQueueDeps, 'record' | 'flushStore' | 'refreshSettings' | 'getConsoleUrl'> & {
  getSettings(): NotifierSettings
  /** Returns a trigger for new entries in the change log. */
  watchLog(): Trigger
  /** Resolves to true if a direct failure, which is about to be sent, has turned out to be false. */
  isRefuted(event: Event): Promise<boolean>
}

interface RunningQueue {
  readonly queue: ReceiverQueue
  /** The receiver's settings at creation, to detect changes. */
  readonly settingsJson: string
  stop(): Promise<void>
}

const isLog = (receiver: string): boolean => receiver === 'syslog' || receiver === 'syslog-server'

/** Runs one queue per receiver, each in its own loop, so that a hung receiver does not block the others. */
export class NotificationDispatcher {
  private readonly roster: DutyRoster
  private readonly log: Logger
  private readonly logFile: string
  private readonly running = new Map<string, RunningQueue>()
  /** Fires when the queues have direct events, or other rules. */
  private readonly changed = new ChangeSignal()
  private readonly alertRows = new AlertRowReader()
  private prefersAlerts = false
  private isDirectOnly = false
  private readonly hooks: QueueHooks
  /** For direct events, by receiver. They outlive a restart of its queue. */
  private readonly dampers = new Map<string, ClusterDamper>()
  /** By receiver, the ID of the direct failure that it did not get. It gets no recovery either. */
  private readonly refutedIds = new Map<string, string>()

  constructor(roster: DutyRoster, log: Logger, logFile: string, hooks: QueueHooks) {
    this.hooks = hooks
    this.roster = roster
    this.log = log
    this.logFile = logFile
  }

  /**
   * Restarts the queues of changed receivers. The other queues keep running.
   * @param prefersAlerts see `routeEvent`
   * @param isDirectOnly the settings may be outdated, so the change log waits
   */
  async applySettings(
    settings: NotifierSettings,
    prefersAlerts = false,
    isDirectOnly = false,
  ): Promise<void> {
    if (prefersAlerts !== this.prefersAlerts || isDirectOnly !== this.isDirectOnly) this.changed.notify()
    this.prefersAlerts = prefersAlerts
    this.isDirectOnly = isDirectOnly
    const wanted = new Map(listReceivers(settings).map((receiver) => [receiver.name, receiver]))
    for (const [name, { settingsJson, stop }] of this.running) {
      if (JSON.stringify(wanted.get(name)) === settingsJson) continue
      this.running.delete(name)
      await stop()
      if (!wanted.has(name)) this.roster.remove(name)
    }
    for (const name of this.dampers.keys()) if (!wanted.has(name)) this.dampers.delete(name)
    for (const [name, receiver] of wanted) {
      if (!this.running.has(name)) this.running.set(name, this.startQueue(receiver))
      this.roster.enlist(name, !isDirectOnly)
    }
  }

  sendDirect(event: Event): void {
    for (const [name, { queue }] of this.running) {
      const refutedId = this.refutedIds.get(name)
      this.refutedIds.delete(name)
      if (event.id === `${refutedId}-end`) continue
      const damper = this.dampers.get(name) ?? new ClusterDamper()
      this.dampers.set(name, damper)
      const route = queue.route(event)
      const isIgnored = !event.recovers && !route
      if (isIgnored || damper.admit(event, this.isDamping(name), route?.silenced)) queue.enqueueDirect(event)
    }
    this.changed.notify()
  }

  dropDirectFailures(): void {
    for (const { queue } of this.running.values()) queue.dropDirectFailures()
  }

  get hasUnsentDirect(): boolean {
    return this.running.values().some(({ queue }) => queue.hasUnsentDirect)
  }

  /**
   * Sends the held direct events that are due. Returns true if a receiver still has an open incident.
   * @param isWritable false keeps the recoveries, even if another server reports this outage
   */
  releaseDirect(now: number, isWritable: boolean): boolean {
    for (const [name, damper] of this.dampers) {
      const queue = this.running.get(name)?.queue
      if (!queue) continue
      for (const event of listReleased(damper, now, (held) => queue.route(held))) {
        if (event.recovers && !isWritable) continue
        damper.settle(event)
        queue.enqueueDirect(event)
        this.changed.notify()
      }
    }
    return this.dampers.values().some(({ isIdle }) => !isIdle)
  }

  private async dropIfRefuted(name: string, event: Event): Promise<boolean> {
    if (!(await this.hooks.isRefuted(event))) return false
    this.refutedIds.set(name, event.id)
    // Its incident would damp a real failure, and hold a recovery.
    this.dampers.get(name)?.retract(event)
    return true
  }

  /** As with the network's events, syslog gets every one. */
  private isDamping(name: string): boolean {
    return this.prefersAlerts && !isLog(name)
  }

  status(): Record<string, ReceiverStatus> {
    return Object.fromEntries([...this.running].map(([name, { queue }]) => [name, queue.status]))
  }

  async close(): Promise<void> {
    await Promise.all([...this.running.values()].map(({ stop }) => stop()))
    this.running.clear()
  }

  private startQueue(receiver: Receiver): RunningQueue {
    const { log, logFile } = this
    const channel = createChannel(receiver, { server: hostname(), logFile, log })
    const duty = new DeliveryDuty(this.roster, receiver.name, () => queue.isReady)
    let current: { readonly term: Term; readonly signal: AbortSignal } | undefined
    const queue: ReceiverQueue = new ReceiverQueue({
      integration: receiver.name,
      channel,
      route: (event) => routeEvent(event, this.hooks.getSettings(), this.prefersAlerts).get(receiver.name),
      log,
      ...this.hooks,
      alertRows: this.alertRows,
      missedAlerts: MISSED_ALERT_FORMS[receiver.type],
      awaitsRecoveries: !isLog(receiver.name),
      isDamping: () => this.isDamping(receiver.name),
      requireDuty: () => duty.requireTerm(current!.term),
      hasUntriedServer: () => duty.hasUntriedServer,
      isRefuted: (event) => this.dropIfRefuted(receiver.name, event),
    })
    const step = async (signal: AbortSignal) => {
      if (!duty.isWaiting) await queue.flushDirect(signal)
      if (this.isDirectOnly) return queue.getDelayMs(false)
      const term = await duty.findTerm()
      if (term !== current?.term) {
        queue.resetCursor()
        current = term && { term, signal: AbortSignal.any([signal, term.signal]) }
      }
      if (!current && !duty.isFailing) queue.forgetFailures()
      if (current && duty.isSuspended) await queue.review(await duty.openStore(current.term))
      if (!current || duty.isSuspended) return duty.isWaiting ? duty.getWaitMs() : queue.getDelayMs(false)
      const hasMore = await queue.step(await duty.openStore(current.term), current.signal)
      const outcome = queue.takeOutcome()
      if (outcome && !current.signal.aborted) await duty.report(outcome)
      return hasMore ? 0 : queue.getDelayMs(true)
    }
    const loop = new BackgroundLoop(receiver.name, log, step, {
      triggers: [this.hooks.watchLog(), this.roster.changed, this.changed],
      minPauseMs: READ_BATCH_MS,
    })
    return {
      queue,
      settingsJson: JSON.stringify(receiver),
      stop: async () => {
        await loop.stop()
        await channel.close()
      },
    }
  }
}
