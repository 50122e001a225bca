import type { AlertNotification, StoredAlert } from '../../model/alerts/alert.ts'
import type { AlertCondition } from '../../model/alerts/condition.ts'
import type { AlertRoutes, Event, Severity } from '../../model/events/notifications.ts'
import type { NotifierSettings } from '../config/parse.ts'
import { findSilence, listFilterReceivers, routeEvent } from '../dispatch/routing.ts'
import { formatHostPair, isRemoteEffect } from './grouping.ts'
import { getSeverityRank } from './summary.ts'

/** Matching is repeated every second for every open condition, so its results are kept. */
const MAX_CACHED_RESULTS = 100_000

/** The part of a condition that a filter or a silence can match. */
type Location = Pick<AlertCondition, 'hostname' | 'interface' | 'message' | 'channels'>

/**
 * Decides who is told about an alert: everyone whom the filters select for any of its conditions, as they did
 * for the events of those conditions. Valid for one version of the settings.
 */
export class AlertRouter {
  /** Equal for settings that route alike. A silence that has expired is no longer a part of it. */
  readonly signature: string
  private readonly settings: NotifierSettings
  private readonly cachedRoutes = new Map<string, AlertRoutes>()
  private readonly cachedSilences = new WeakMap<AlertCondition, boolean>()

  constructor(settings: NotifierSettings, now: number) {
    this.settings = { ...settings, silences: settings.silences.filter(({ until }) => until > now) }
    this.signature = JSON.stringify(this.settings)
  }

  /** Returns equal text for conditions that would go to the same receivers. */
  getRoutingKey(condition: AlertCondition): string {
    if (this.isSilenced(condition)) return 'silenced'
    return JSON.stringify(Object.keys(this.route(condition, condition.severity)))
  }

  /**
   * Returns the next notification, if one is due: for receivers that do not know the alert yet, or for all if
   * its severity has risen.
   * @param open the conditions that have not cleared and may be notified
   */
  findNotification(
    alert: StoredAlert,
    open: readonly AlertCondition[],
    isAcknowledged: boolean,
    time: number,
  ): AlertNotification | undefined {
    const last = alert.notification
    const sent = last?.silenced ? undefined : last
    const isEscalation =
      sent !== undefined && getSeverityRank(alert.severity) > getSeverityRank(sent.severity)
    if (open.length === 0 || (isAcknowledged && !isEscalation)) return undefined
    const severity = sent && !isEscalation ? sent.severity : alert.severity
    const faults = open.some((condition) => !isRemoteEffect(condition))
      ? open.filter((condition) => !isRemoteEffect(condition))
      : open
    const audible = this.dropSilenced(faults)
    const silenced = audible.length === 0
    if (silenced && last) return undefined
    const locations = listLocations(alert, silenced ? faults : audible)
    const routes = Object.fromEntries(locations.flatMap((at) => Object.entries(this.route(at, severity))))
    const informed = { ...routes, ...sent?.informed }
    const uninformed = Object.entries(routes).filter(([name]) => !Object.hasOwn(sent?.informed ?? {}, name))
    if (!isEscalation && uninformed.length === 0) return undefined
    return {
      count: (last?.count ?? 0) + 1,
      time,
      severity,
      informed,
      recipients: isEscalation ? informed : Object.fromEntries(uninformed),
      ...(isEscalation && { escalatedFrom: sent.severity }),
      ...(silenced && { silenced }),
    }
  }

  /** A silence at one end of a cable also covers what the other end reports about it. */
  private dropSilenced(conditions: readonly AlertCondition[]): readonly AlertCondition[] {
    if (this.settings.silences.length === 0) return conditions
    const toCable = (condition: AlertCondition) =>
      condition.peer === undefined
        ? `${condition.hostname}\t${condition.interface ?? condition.key}`
        : formatHostPair(condition)
    const silenced = new Set(conditions.filter((condition) => this.isSilenced(condition)).map(toCable))
    return conditions.filter((condition) => !silenced.has(toCable(condition)))
  }

  private isSilenced(condition: AlertCondition): boolean {
    if (this.settings.silences.length === 0) return false
    let isSilenced = this.cachedSilences.get(condition)
    if (isSilenced !== undefined) return isSilenced
    const { source, name, peer, message, severity } = condition
    const events = [
      toEvent(condition, severity),
      ...(source === 'event' ? [toEvent(condition, severity, name)] : []),
      ...(peer === undefined ? [] : [toEvent({ hostname: peer, message }, severity)]),
    ]
    isSilenced = events.some((event) => findSilence(event, this.settings) !== undefined)
    this.cachedSilences.set(condition, isSilenced)
    return isSilenced
  }

  private route(location: Location, severity: Severity): AlertRoutes {
    // A rule whose channels have all been deleted follows the filters.
    const output = location.channels?.filter((name) =>
      this.settings.integrations.some((integration) => integration.name === name),
    )
    if (output?.length)
      return Object.fromEntries(
        listFilterReceivers({ output }, this.settings).map((name) => [name, 'channel']),
      )
    const key = [severity, location.hostname, location.interface, location.message].join('\t')
    let routes = this.cachedRoutes.get(key)
    if (routes) return routes
    const matches = [...routeEvent(toEvent(location, severity), this.settings)]
    routes = Object.fromEntries(matches.map(([name, { filter }]) => [name, filter]))
    if (this.cachedRoutes.size >= MAX_CACHED_RESULTS) this.cachedRoutes.clear()
    this.cachedRoutes.set(key, routes)
    return routes
  }
}

/** A dead switch reports nothing itself, and its owners must hear of it too. */
function listLocations(
  { hostname, summary }: StoredAlert,
  conditions: readonly AlertCondition[],
): readonly Location[] {
  const neighbors = new Set(conditions.filter(({ peer }) => peer === hostname).map((entry) => entry.hostname))
  return neighbors.size > 1 ? [...conditions, { hostname, message: summary }] : conditions
}

function toEvent(
  { hostname, interface: name = '', message }: Location,
  severity: Severity,
  type = 'Alert',
): Event {
  return {
    id: '',
    time: 0,
    hostname,
    type,
    severity,
    message,
    subject: `${type} ${hostname} ${name}`,
    recovers: false,
  }
}
