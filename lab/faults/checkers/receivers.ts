import type { ApiAlert } from '../../../src/protocol/alerts/api-alerts.ts'
import { dropRepeats, type ReceivedEvent } from '../testbed/receiver.ts'

/** A request can be this much older than a resolution that reached another receiver before it. */
const IN_FLIGHT_MS = 10_000

/** An alert that has fired and is routed to every channel. */
export type RoutedAlert = Pick<ApiAlert, 'id' | 'state' | 'summary' | 'update'>

export interface ReceiverRecord {
  readonly name: string
  /** In order of processing, with repeats. */
  readonly events: readonly ReceivedEvent[]
}

/**
 * Compares what each receiver was told with the alerts. An alert that some receiver knows and that is not
 * listed has fired and resolved.
 * @returns one message per alert and receiver that disagree
 */
export function compareReceivers(
  receivers: readonly ReceiverRecord[],
  alerts: readonly RoutedAlert[],
): string[] {
  const listed = new Map(alerts.map((alert) => [alert.id, alert]))
  const toldToAny = groupByAlert(receivers.flatMap(({ events }) => events))
  const ids = [...new Set([...listed.keys(), ...toldToAny.keys()])]
  return receivers.flatMap(({ name, events }) => {
    const told = groupByAlert(events)
    return ids.flatMap((id) => {
      const alert = listed.get(id)
      const own = told.get(id) ?? []
      const all = toldToAny.get(id) ?? []
      const problem =
        findOrderProblem(own) ??
        findDuplicate(own, alert) ??
        findStateProblem(own, alert) ??
        findLateWakeUp(own, all)
      if (problem === undefined) return []
      const sequence = own.map((event) => `${event.recovers ? 'resolution' : 'page'} ${event.id}`).join(', ')
      return `${name} ${problem}: alert ${id} (${alert?.summary ?? all[0]!.message}) [${sequence}]`
    })
  })
}

function groupByAlert(events: readonly ReceivedEvent[]): Map<string, ReceivedEvent[]> {
  return Map.groupBy(
    events.filter(({ alert }) => alert !== undefined),
    ({ alert }) => alert!.id,
  )
}

/** A repeated request may bring a page again after its resolution, so only first arrivals count. */
function findOrderProblem(events: readonly ReceivedEvent[]): string | undefined {
  const distinct = dropRepeats(events)
  if (distinct[0]?.recovers) return 'got a resolution without a page before it'
  const resolvedAt = distinct.findIndex(({ recovers }) => recovers)
  const isPagedLater = resolvedAt >= 0 && distinct.slice(resolvedAt).some(({ recovers }) => !recovers)
  return isPagedLater ? 'got a page after the resolution' : undefined
}

/** A further page needs a higher severity, or an update, which is a part of its message. */
function findDuplicate(events: readonly ReceivedEvent[], alert: RoutedAlert | undefined): string | undefined {
  // An alert shows the update of its latest page only, and an escalation may have none.
  const severities = new Set(events.filter(({ recovers }) => !recovers).map(({ severity }) => severity))
  const hadNoUpdate = alert?.update === null && severities.size === 1
  const toContent = ({ recovers, severity, message }: ReceivedEvent) => {
    if (recovers) return 'resolution'
    return hadNoUpdate ? severity : `${severity} ${message}`
  }
  const contents = dropRepeats(events).map(toContent)
  return new Set(contents).size < contents.length ? 'got a duplicate under another ID' : undefined
}

function findStateProblem(
  events: readonly ReceivedEvent[],
  alert: RoutedAlert | undefined,
): string | undefined {
  const isOpen = alert !== undefined && alert.state !== 'resolved'
  const last = events.at(-1)
  if (!last) return `was not told of an alert that ${isOpen ? 'is firing' : 'fired and resolved'}`
  if (isOpen) return last.recovers ? 'got the resolution of an alert that is firing' : undefined
  return last.recovers ? undefined : 'lacks the resolution'
}

/** A late page of a resolved alert must come with its resolution, so that it opens no incident. */
function findLateWakeUp(events: readonly ReceivedEvent[], all: readonly ReceivedEvent[]): string | undefined {
  const resolvedTime = Math.min(...all.filter(({ recovers }) => recovers).map((one) => one.requestTime))
  const first = events[0]
  if (!first || first.requestTime < resolvedTime + IN_FLIGHT_MS) return undefined
  return first.isWithRecovery ? undefined : 'got a late page without its resolution'
}
