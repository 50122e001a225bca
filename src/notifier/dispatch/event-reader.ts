import type { ChangeLogEntry } from '../../protocol/core/batch.ts'
import { isEntryBefore, parseEntryTime } from '../../protocol/core/entry-id.ts'
import { isRecent } from '../../protocol/core/recency.ts'
import { LogReader } from '../../store/read/log-reader.ts'
import type { Event } from '../channel.ts'
import { isAtEntryEnd, isCursorBefore, type ReceiverCursor, toEntryEndCursor } from '../store/cursor.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { isTrackedByDamper } from './cluster-damper.ts'
import { type EventWithLineNumber, extractEvents } from './event-extraction.ts'
import type { EventProgress } from './event-progress.ts'
import { HostRateLimiter } from './host-rate-limit.ts'
import type { OpenFailures } from './open-failures.ts'
import { MAX_BATCH_SIZE, type ReceiverQueueDeps } from './receiver-sender.ts'

/** The log always covers at least this long, so a newer cursor cannot have missed entries. */
const MIN_LOG_RETENTION_MS = 60_000

export interface EventPage {
  readonly events: readonly EventWithLineNumber[]
  readonly end: ReceiverCursor
  readonly hasMore: boolean
  /** The warning that the entries up to `end` are lost. The page then has no events. */
  readonly gap?: Event
  /** Set while the saved cursor is before a restore, which its next reader would take for a gap. */
  readonly isPastRestore?: boolean
}

export const getGapSubject = (integration: string): string => `Cluster cluster gap ${integration}`

/** Reads one receiver's events from the change log, and finds the gaps in it. */
export class EventReader {
  private readonly deps: ReceiverQueueDeps
  private readonly reader = new LogReader()
  private readonly rateLimiter = new HostRateLimiter()

  constructor(deps: ReceiverQueueDeps) {
    this.deps = deps
  }

  /** Entries are read whole, so the page can exceed a batch. */
  async read(store: NotifierStore, progress: EventProgress, includesAlerts: boolean): Promise<EventPage> {
    const { cursor, savedCursor } = progress
    const partialEntry = isAtEntryEnd(cursor) ? undefined : await store.log.readEntry(cursor.entry)
    const page = await this.reader.read(store.log, cursor.entry)
    const isOld = !isRecent(parseEntryTime(cursor.entry), Date.now(), MIN_LOG_RETENTION_MS)
    const trimmedEnd = isOld ? await store.findTrimmedEnd(cursor.entry) : undefined
    if (trimmedEnd) return this.toGap(cursor, trimmedEnd, 'the change log was trimmed')
    const replacedEnd =
      page.entries.length > 0 ? await store.readReplacedEnd(this.deps.integration) : undefined
    const isBeforeRestore = (position: ReceiverCursor): boolean =>
      replacedEnd !== undefined && isCursorBefore(position, toEntryEndCursor(replacedEnd))
    // The backup may have brought some of the entries back.
    const entries = isBeforeRestore(cursor)
      ? page.entries.filter(({ id }) => !isEntryBefore(replacedEnd!, id))
      : page.entries
    const unread = partialEntry ? extractEvents(partialEntry).filter(({ line }) => line > cursor.line) : []
    if (isBeforeRestore(cursor) && entries.length === 0 && unread.length === 0)
      return this.toGap(cursor, replacedEnd!, 'a restore replaced the change log')
    if (entries.length > 0) await this.deps.refreshSettings?.(store)
    const { events, scanned } = this.scan(unread, entries, progress, includesAlerts)
    return {
      events,
      end: toEntryEndCursor(entries[scanned - 1]?.id ?? cursor.entry),
      hasMore: scanned < page.entries.length || !page.isLastPage,
      isPastRestore: isBeforeRestore(savedCursor),
    }
  }

  private scan(
    unread: readonly EventWithLineNumber[],
    entries: readonly ChangeLogEntry[],
    progress: EventProgress,
    includesAlerts: boolean,
  ): { events: EventWithLineNumber[]; scanned: number } {
    const failures = progress.openFailures.copy()
    const isOwn = ({ event }: EventWithLineNumber) =>
      event.alert ? includesAlerts : !progress.urgent.isTaken(event)
    const events = this.select(unread.filter(isOwn), progress, failures)
    let scanned = 0
    // Stop at one batch: an entry can have a thousand events, and unsent ones are processed again.
    for (; scanned < entries.length && events.length < MAX_BATCH_SIZE; scanned++)
      events.push(...this.select(extractEvents(entries[scanned]!).filter(isOwn), progress, failures))
    return { events, scanned }
  }

  /** @param failures a copy, to which the failures among the events are added as if they were sent */
  private select(
    events: readonly EventWithLineNumber[],
    progress: EventProgress,
    failures: OpenFailures,
  ): EventWithLineNumber[] {
    return events.flatMap((entry) => {
      const awaited = failures.findRoute(entry.event)
      return (awaited ? [entry] : this.rateLimiter.limit([entry])).filter(({ event }) => {
        const route = awaited ?? this.deps.route(event)
        if (route && !route.silenced) progress.remember({ event, filter: route.filter }, failures)
        return route || (event.recovers && isTrackedByDamper(event))
      })
    })
  }

  private toGap({ entry }: ReceiverCursor, end: string, cause: string): EventPage {
    const { integration } = this.deps
    const since = new Date(Math.min(parseEntryTime(entry), Date.now())).toISOString()
    const gap: Event = {
      id: `gap-${integration}-${entry}`,
      time: Date.now(),
      hostname: 'cluster',
      type: 'Cluster',
      severity: 'WARNING',
      message: `CLUSTER: ${integration} may have missed notifications since ${since}: ${cause} before they were sent`,
      subject: getGapSubject(integration),
      recovers: false,
      isOneTime: true,
    }
    return { events: [], end: toEntryEndCursor(end), hasMore: true, gap }
  }
}
