import type { Recurrence } from '../../protocol/alerts/alert.ts'
import { getSeverityRank } from '../../protocol/alerts/notifications.ts'
import { getResolveWaitMs } from '../../protocol/alerts/resolution-wait.ts'
import { isRecent } from '../../protocol/core/recency.ts'
import type { EventKind } from '../../tables/core/table.ts'
import type { Event } from '../channel.ts'
import { addReturn, FaultMemory, type PastFault } from '../fault-memory.ts'
import type { ReceiverRoute } from './routing.ts'

/** A failure that lasts this long is more than a slow server. Neither it nor its recovery is damped. */
const LASTING_MS = 60_000
/** An overloaded server fails every few minutes, so a shorter pause is no recovery. */
const MIN_QUIET_MS = 5 * 60_000

/** The events of one kind form one incident. These names are stored. */
const INCIDENT_BY_KIND: Readonly<Partial<Record<EventKind, string>>> = {
  'server-status': 'server',
  'write-outage': 'writes',
  throttling: 'held',
}

const getIncidentName = ({ kind }: Event) => kind && INCIDENT_BY_KIND[kind]

/** The other states that no alert notification replaces. They are not damped, but can outlast a silence. */
const isUndampedState = ({ kind }: Event) => kind === 'lasting-state'

export const isTrackedByDamper = (event: Event): boolean =>
  getIncidentName(event) !== undefined || isUndampedState(event)

interface Member {
  /** The start of the current failure. */
  since?: number | undefined
  /** True if the receiver has got a failure, and awaits the recovery. */
  isOpen?: boolean
  /** The latest event, unless it was sent. */
  held?: Event | undefined
}

interface Incident {
  /** The highest severity that was sent. */
  rank: number
  /** The most subjects that have failed at once. */
  width: number
  clearedAt?: number | undefined
  recurrence: Recurrence
  /** By subject. */
  readonly members: Record<string, Member>
}

type StoredState = [[string, Incident][]?, [string, PastFault][]?, [string, Event][]?]

/**
 * Applies the flap damping of alerts to one receiver's events about the cluster's health, which must not
 * depend on the alert engine or on the store. It only delays or omits events, and never changes one.
 */
export class ClusterDamper {
  private readonly incidents: Map<string, Incident>
  private readonly memory: FaultMemory
  /** The undamped failures that began under a silence and still hold, by subject. */
  private readonly silenced: Map<string, Event>

  /** @param state the result of `serialize` */
  constructor(state = '') {
    const [incidents, memory, silenced] = JSON.parse(state || '[]') as StoredState
    this.silenced = new Map(silenced)
    this.incidents = new Map(incidents)
    this.memory = new FaultMemory(memory)
  }

  serialize(): string {
    return this.isIdle && this.memory.size === 0
      ? ''
      : JSON.stringify([[...this.incidents], [...this.memory], [...this.silenced]])
  }

  get isIdle(): boolean {
    return this.incidents.size === 0 && this.silenced.size === 0
  }

  /**
   * Returns true if the event is to be sent now.
   * @param isDamping false to pass the event, which then outdates what is held about its subject
   * @param isSilenced true to pass a failure for the record only, and to hold it in case it lasts
   */
  admit(event: Event, isDamping: boolean, isSilenced = false): boolean {
    if (isDamping && isSilenced && !event.recovers && isUndampedState(event))
      this.silenced.set(event.subject, event)
    else this.silenced.delete(event.subject)
    const name = getIncidentName(event)
    if (name === undefined) return true
    if (isDamping && event.recovers) return this.admitRecovery(name, event)
    if (isDamping && event.severity !== 'INFO') return this.admitFailure(name, event, isSilenced)
    // A server that has left the cluster is still owed its recovery.
    if (!isDamping) this.remove(name, event)
    return true
  }

  /** Lists the held failures that have lasted or were silenced, and the recoveries of ended incidents. */
  listDue(now: number): Event[] {
    const damped = [...this.incidents.values()].flatMap(({ members, recurrence }) => {
      const quietMs = Math.max(MIN_QUIET_MS, getResolveWaitMs(recurrence))
      return Object.values(members).flatMap(({ held, since }) =>
        held && !isRecent(since ?? held.time, now, since === undefined ? quietMs : LASTING_MS) ? held : [],
      )
    })
    return [...damped, ...this.silenced.values()]
  }

  /** Records that an event from `listDue` is dealt with. */
  settle(event: Event): void {
    // The events that release 0.5.0 held have no kind.
    const [name] = this.incidents.entries().find(([, { members }]) => event.subject in members) ?? []
    if (name === undefined) this.silenced.delete(event.subject)
    else if (event.recovers) this.remove(name, event)
    else Object.assign(this.incidents.get(name)!.members[event.subject]!, { isOpen: true, held: undefined })
  }

  /** Forgets a failure that was admitted but never sent. */
  retract(event: Event): void {
    const name = getIncidentName(event) ?? ''
    const members = this.incidents.get(name)?.members ?? {}
    delete members[event.subject]
    if (Object.keys(members).length === 0) this.incidents.delete(name)
  }

  private admitFailure(name: string, event: Event, isSilenced: boolean): boolean {
    const { time, subject } = event
    this.memory.expire(time)
    const incident: Incident = this.incidents.get(name) ?? {
      rank: 0,
      width: 0,
      recurrence: this.memory.recall([name]),
      members: {},
    }
    this.incidents.set(name, incident)
    const { members, clearedAt, recurrence } = incident
    if (clearedAt !== undefined) incident.recurrence = addReturn(recurrence)
    incident.clearedAt = undefined
    const member = { ...members[subject], since: members[subject]?.since ?? time }
    members[subject] = member
    if (isSilenced) {
      member.held = event
      return true
    }
    const rank = getSeverityRank(event.severity)
    const width = countFailing(incident)
    const isNews = rank > incident.rank || width > incident.width || time - member.since >= LASTING_MS
    incident.rank = Math.max(incident.rank, rank)
    incident.width = Math.max(incident.width, width)
    member.isOpen ||= isNews
    member.held = isNews ? undefined : event
    return isNews
  }

  private admitRecovery(name: string, event: Event): boolean {
    const incident = this.incidents.get(name)
    const member = incident?.members[event.subject]
    if (!incident || !member) return true
    const { since = event.time, isOpen = false } = member
    Object.assign(member, { since: undefined, held: event })
    if (countFailing(incident) === 0) incident.clearedAt = event.time
    const hasLasted = event.time - since >= LASTING_MS
    if (hasLasted || !isOpen) this.remove(name, event)
    return hasLasted
  }

  private remove(name: string, { subject, time }: Event): void {
    const incident = this.incidents.get(name)
    if (!incident) return
    delete incident.members[subject]
    if (Object.keys(incident.members).length > 0) return
    this.incidents.delete(name)
    this.memory.set(name, { ...incident.recurrence, clearedAt: time })
  }
}

/** Lists the due events that no silence holds. One that has outlasted a silence is dated now. */
export const listReleased = (
  damper: ClusterDamper,
  now: number,
  route: (event: Event) => ReceiverRoute | undefined,
): Event[] =>
  damper
    .listDue(now)
    .flatMap((held) => [held, { ...held, time: now }].find((event) => !route(event)?.silenced) ?? [])

const countFailing = ({ members }: Incident) =>
  Object.values(members).filter(({ since }) => since !== undefined).length
