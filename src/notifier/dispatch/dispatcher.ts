import { hostname } from 'node:os'
import { BackgroundLoop } from '../../platform/daemon/background-loop.ts'
import type { Logger } from '../../platform/log.ts'
import { createChannel, listReceivers, type Receiver } from '../channels/index.ts'
import type { Event } from '../channels/types.ts'
import type { NotifierSettings } from '../config/parse.ts'
import type { NotifierRedisConnections } from '../store/notifier-store.ts'
import { ReceiverQueue, type ReceiverQueueDeps, type ReceiverStatus } from './receiver-queue.ts'
import { routeEvent } from './routing.ts'

/** The delay before an idle queue reads the log again. */
const IDLE_POLL_MS = 200

type QueueHooks = Pick<ReceiverQueueDeps, 'record' | 'flushStore' | 'refreshSettings'> & {
  getSettings(): NotifierSettings
}

interface RunningQueue {
  readonly queue: ReceiverQueue
  /** The receiver's settings at creation, to detect changes. */
  readonly settingsJson: string
  stop(): Promise<void>
}

/** Runs one queue per receiver, each in its own loop, so that a hung receiver does not block the others. */
export class NotificationDispatcher {
  private readonly local: NotifierRedisConnections
  private readonly log: Logger
  private readonly logFile: string
  private readonly running = new Map<string, RunningQueue>()
  private prefersAlerts = false
  private readonly hooks: QueueHooks

  constructor(local: NotifierRedisConnections, log: Logger, logFile: string, hooks: QueueHooks) {
    this.hooks = hooks
    this.local = local
    this.log = log
    this.logFile = logFile
  }

  /**
   * Restarts the queues of changed receivers. The other queues keep running.
   * @param prefersAlerts see `routeEvent`
   */
  async applySettings(settings: NotifierSettings, prefersAlerts = false): Promise<void> {
    this.prefersAlerts = prefersAlerts
    const wanted = new Map(listReceivers(settings).map((receiver) => [receiver.name, receiver]))
    for (const [name, { settingsJson, stop }] of this.running) {
      if (JSON.stringify(wanted.get(name)) === settingsJson) continue
      this.running.delete(name)
      await stop()
    }
    for (const [name, receiver] of wanted) {
      if (!this.running.has(name)) this.running.set(name, this.startQueue(receiver))
    }
  }

  sendDirect(event: Event): void {
    for (const { queue } of this.running.values()) queue.enqueueDirect(event)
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
    const queue = new ReceiverQueue({
      integration: receiver.name,
      channel,
      route: (event) => routeEvent(event, this.hooks.getSettings(), this.prefersAlerts).get(receiver.name),
      log,
      ...this.hooks,
    })
    const loop = new BackgroundLoop(receiver.name, log, async (signal) => {
      await queue.flushDirect(signal)
      const store = await this.local.store()
      if (!(await store.isMaster())) {
        queue.resetCursor()
        return IDLE_POLL_MS
      }
      return (await queue.step(store, signal)) ? 0 : IDLE_POLL_MS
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
