import { describeUnexpectedError } from '../../base/platform/log.ts'
import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import type { Backlog, Event, Notification } from '../channel.ts'
import {
  formatCursor,
  isCursorBefore,
  parseCursor,
  type ReceiverCursor,
  toEntryEndCursor,
} from '../store/cursor.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { takeSettledRecords } from './backlog-records.ts'
import { ClusterDamper } from './cluster-damper.ts'
import { OpenFailures } from './open-failures.ts'
import type { ReceiverQueueDeps, ReceiverSender } from './receiver-sender.ts'
import type { ReceiverRoute } from './routing.ts'
import { UrgentEvents } from './urgent-events.ts'

/** What follows the receiver's name in the name of each part. They are saved in this order. */
const SUFFIX_BY_PART = { backlog: '', urgent: ' urgent', damper: ' cluster', openFailures: ' failures' }
type Part = keyof typeof SUFFIX_BY_PART
const PARTS = Object.keys(SUFFIX_BY_PART) as Part[]

/** A receiver's position in the log, and the state that has seen the events before it. */
export class EventProgress {
  /** The position processed so far. The store has `savedCursor`, which can lag. */
  cursor: ReceiverCursor
  savedCursor: ReceiverCursor
  readonly backlog: Backlog | undefined
  readonly urgent: UrgentEvents
  readonly damper: ClusterDamper
  readonly openFailures: OpenFailures
  private readonly sender: ReceiverSender
  private readonly savedTexts: Record<Part, string>

  private constructor(sender: ReceiverSender, cursor: ReceiverCursor, texts: Record<Part, string>) {
    this.sender = sender
    this.cursor = cursor
    this.savedCursor = cursor
    this.savedTexts = texts
    this.backlog = parseBacklog(sender.deps, texts.backlog)
    this.urgent = new UrgentEvents(texts.urgent)
    this.damper = new ClusterDamper(texts.damper)
    this.openFailures = OpenFailures.parse(texts.openFailures)
  }

  /** A new receiver starts at the end of the log. */
  static async load(sender: ReceiverSender, store: NotifierStore): Promise<EventProgress> {
    const { integration } = sender.deps
    const readPart = async (part: Part) => [part, await store.backlog(integration + SUFFIX_BY_PART[part])]
    const texts = Object.fromEntries(await Promise.all(PARTS.map(readPart)))
    const stored = parseCursor(await store.cursor(integration))
    const progress = new EventProgress(sender, stored ?? toEntryEndCursor(await store.lastEntryId()), texts)
    if (!stored) await progress.save(store)
    return progress
  }

  route(event: Event): ReceiverRoute | undefined {
    return this.openFailures.findRoute(event) ?? this.sender.deps.route(event)
  }

  /** Notes that the receiver has got an event, or is sure to get it. */
  remember(notification: Notification, failures = this.openFailures): void {
    if (this.sender.deps.awaitsRecoveries) failures.record(notification)
  }

  async saveIfAhead(store: NotifierStore): Promise<void> {
    if (isCursorBefore(this.savedCursor, this.cursor)) await this.save(store)
  }

  /** The cursor goes last: after a crash in between, events are repeated instead of lost. */
  async save(
    store: NotifierStore,
    cursor = this.cursor,
    records: readonly DeliveryRecord[] = [],
  ): Promise<void> {
    const { integration } = this.sender.deps
    this.urgent.forgetTakenThrough(this.savedCursor)
    for (const part of PARTS) {
      const text = this[part]?.serialize() ?? ''
      if (text !== this.savedTexts[part]) await store.saveBacklog(integration + SUFFIX_BY_PART[part], text)
      this.savedTexts[part] = text
    }
    const settled = takeSettledRecords(this.sender, this.backlog)
    await store.saveCursor(integration, formatCursor(cursor), [...settled, ...records])
    this.cursor = cursor
    this.savedCursor = cursor
  }
}

function parseBacklog({ channel, integration, log }: ReceiverQueueDeps, text: string): Backlog | undefined {
  try {
    return channel.createBacklog?.(text)
  } catch (error) {
    log.error(`${integration}: discarding an unreadable backlog: ${describeUnexpectedError(error)}`)
    return channel.createBacklog?.('')
  }
}
