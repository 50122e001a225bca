import type { Event, Notification } from '../channel.ts'
import { isCursorBefore, parseCursor, type ReceiverCursor } from '../store/cursor.ts'
import { findOldestTrouble, type Trouble } from './backoff.ts'

/** These bound the stored state. The oldest events go first, so the receiver gets the latest state. */
const MAX_EVENTS_PER_SUBJECT = 10
const MAX_SUBJECTS = 100

export interface UrgentSubject {
  readonly subject: string
  notifications: readonly Notification[]
  trouble?: Trouble | undefined
  /** Set if an event has joined since the last failure. It does not wait for the backoff. */
  hasNew?: true | undefined
}

type StoredState = [waiting?: UrgentSubject[], taken?: [subject: string, eventId: string][]]

/** The events about the telemetry servers that have left the order of the log, and wait to be sent. */
export class UrgentEvents {
  /** The subject that has failed last is at the end. */
  waiting: readonly UrgentSubject[]
  /** By subject, the ID of the last event that was taken ahead of the cursor. */
  private readonly taken: Map<string, string>

  /** @param state the result of `serialize` */
  constructor(state: string) {
    const [waiting = [], taken] = JSON.parse(state || '[]') as StoredState
    this.waiting = waiting
    this.taken = new Map(taken)
  }

  serialize(): string {
    if (this.waiting.length === 0 && this.taken.size === 0) return ''
    return JSON.stringify([[...this.waiting], [...this.taken]] satisfies StoredState)
  }

  get trouble(): Trouble | undefined {
    return findOldestTrouble(this.waiting.map(({ trouble }) => trouble))
  }

  find(subject: string): UrgentSubject | undefined {
    return this.waiting.find((one) => one.subject === subject)
  }

  /** @returns the notifications that no longer fit */
  add(notification: Notification): Notification[] {
    const { subject } = notification.event
    const known = this.find(subject)
    const entry = known ?? { subject, notifications: [] }
    const all = [...entry.notifications, notification]
    entry.notifications = all.slice(-MAX_EVENTS_PER_SUBJECT)
    if (entry.trouble) entry.hasNew = true
    const subjects = known ? this.waiting : [...this.waiting, entry]
    this.waiting = subjects.slice(-MAX_SUBJECTS)
    const evicted = subjects.slice(0, -MAX_SUBJECTS).flatMap(({ notifications }) => notifications)
    return [...all.slice(0, -MAX_EVENTS_PER_SUBJECT), ...evicted]
  }

  /** Removes the leading events of a subject. @param problem why the next one has failed, if it has */
  settle(entry: UrgentSubject, count: number, problem: string | undefined): void {
    entry.notifications = entry.notifications.slice(count)
    entry.hasNew = undefined
    const since = entry.trouble?.since ?? Date.now()
    entry.trouble = problem === undefined ? undefined : { problem, since }
    const others = this.waiting.filter((other) => other !== entry)
    this.waiting = entry.notifications.length === 0 ? others : [...others, entry]
  }

  markTaken({ subject, id }: Event): void {
    if (parseCursor(id)) this.taken.set(subject, id)
  }

  /** True for an event of the log that was taken, or that a later one which was taken has outdated. */
  isTaken({ subject, id }: Event): boolean {
    const last = this.taken.get(subject)
    return last !== undefined && !isCursorBefore(parseCursor(last)!, parseCursor(id)!)
  }

  forgetTakenThrough(cursor: ReceiverCursor): void {
    for (const [subject, id] of this.taken)
      if (!isCursorBefore(cursor, parseCursor(id)!)) this.taken.delete(subject)
  }
}
