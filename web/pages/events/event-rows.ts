/** Prepares the rows of the `events` query for display. */

export interface NetworkEvent {
  /** Epoch seconds. */
  readonly time: number
  readonly hostname: string
  readonly type: string
  readonly severity: string
  readonly message: string
  /** Equal for the events about one object. */
  readonly subject: string
  readonly recovers: boolean
  readonly alert?: { readonly id: string; readonly summary: string; readonly cause?: string }
}

export type EventLevel = 'bad' | 'warning' | 'good' | 'unused'

/** Only a recovery is good: other informational events include a port that was shut down. */
export function toEventLevel({ severity, recovers }: NetworkEvent): EventLevel {
  if (recovers) return 'good'
  if (severity === 'INFO') return 'unused'
  return severity === 'WARNING' ? 'warning' : 'bad'
}

export const isProblemEvent = (event: NetworkEvent): boolean =>
  ['bad', 'warning'].includes(toEventLevel(event))

const TYPE_LABELS: Readonly<Record<string, string>> = {
  BgpSession: 'BGP',
  ClagSession: 'MLAG',
  Services: 'Service',
  Temp: 'Sensor',
}

export const getTypeLabel = ({ type }: NetworkEvent): string => TYPE_LABELS[type] ?? type

/** Removes the `LABEL: hostname` with which a notification starts, because both have their own column. */
export function getEventText({ message, hostname }: NetworkEvent): string {
  const text = message.replace(/^[A-Z]+: /, '')
  const prefix = [`${hostname}: `, `${hostname} `].find((candidate) => text.startsWith(candidate))
  return text.slice(prefix?.length)
}

/** An object with this many events is flapping. A single failure and its recovery are both listed. */
const MIN_FLAP_EVENTS = 4

export interface EventGroup {
  readonly latest: NetworkEvent
  readonly earlier: readonly NetworkEvent[]
}

/**
 * Folds the events of each flapping object into its latest one.
 * @param events newest first
 */
export function foldRepeats(events: readonly NetworkEvent[]): EventGroup[] {
  const bySubject = Map.groupBy(events, ({ subject }) => subject)
  return events.flatMap((event) => {
    const repeats = bySubject.get(event.subject)!
    if (repeats.length < MIN_FLAP_EVENTS) return [{ latest: event, earlier: [] }]
    return repeats[0] === event ? [{ latest: event, earlier: repeats.slice(1) }] : []
  })
}
