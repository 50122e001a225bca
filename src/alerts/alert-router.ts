import type { NotifierSettings } from '../notifier/config/parse.ts'
import { findSilence, listFilterReceivers, routeEvent } from '../notifier/dispatch/routing.ts'
import type { AlertNotification, StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import {
  type AlertRoutes,
  type Event,
  getSeverityRank,
  type Severity,
} from '../protocol/alerts/notifications.ts'
import { isSilenceActive } from '../protocol/notifier/silence.ts'
import { getDiagnosis } from './tracked-condition.ts'

/** Matching is repeated in every step for every open condition, so its results are kept. */
const MAX_CACHED_RESULTS = 100_000

/** The part of a condition that a filter or a silence can match. */
type Location = Pick<AlertCondition, 'hostname' | 'interface' | 'message' | 'channels'>

/** The views of each of an alert's own faults. */
type Faults = readonly (readonly AlertCondition[])[]

export interface NotificationRequest {
  /** The conditions that have not cleared and may be notified. */
  readonly open: readonly AlertCondition[]
  readonly faults: Faults
  /** True if the faults are the result of planned work, although no silence matches them. */
  readonly isPlanned: boolean
  /** The highest severity of a condition. */
  readonly fixedSeverity: Severity
  /** Describes how the alert has become worse, other than in severity. */
  readonly update: string | undefined
  /** The severity at which an operator acknowledged the alert, if one has. */
  readonly acknowledgedSeverity: Severity | undefined
  readonly time: number
}

/**
 * Decides who is told about an alert: everyone whom the filters select for any of its conditions, as they did
 * for the events of those conditions. Valid for one version of the settings.
 */
export class AlertRouter {
  /** Equal for settings that route alike. Only the silences in effect are a part of it. */
  readonly signature: string
  private readonly settings: NotifierSettings
  private readonly cachedRoutes = new Map<string, AlertRoutes>()
  private readonly cachedSilences = new WeakMap<AlertCondition, boolean>()

  constructor(settings: NotifierSettings, now: number) {
    const active = settings.silences.filter((silence) => isSilenceActive(silence, now))
    // Conditions are matched as events of time 0.
    this.settings = { ...settings, silences: active.map((silence) => ({ ...silence, from: 0 })) }
    this.signature = JSON.stringify(this.settings)
  }

  /** Returns equal text for conditions that would go to the same receivers. */
  getRoutingKey(condition: AlertCondition): string {
    if (this.isSilenced(condition)) return 'silenced'
    return JSON.stringify(Object.keys(this.route(condition, condition.severity)))
  }

  /**
   * Returns the next notification, if one is due: for receivers that do not know the alert yet, or for all if
   * it has become worse.
   */
  findNotification(alert: StoredAlert, request: NotificationRequest): AlertNotification | undefined {
    const { open, faults, fixedSeverity, update, acknowledgedSeverity, time } = request
    const last = alert.notification
    const sent = last?.silenced ? undefined : last
    const isEscalation =
      sent !== undefined && getSeverityRank(alert.severity) > getSeverityRank(sent.severity)
    const isWorse = isEscalation || (sent !== undefined && update !== undefined)
    // Nobody may have been told yet, because of a silence or a filter.
    const isWorseThan = (known: Severity) =>
      sent ? isWorse : update !== undefined || getSeverityRank(alert.severity) > getSeverityRank(known)
    if (open.length === 0 || (acknowledgedSeverity && !isWorseThan(acknowledgedSeverity))) return undefined
    const severity = sent && !isEscalation ? sent.severity : alert.severity
    const silenced = request.isPlanned || this.areFaultsSilenced(faults, fixedSeverity)
    if (silenced && last) return undefined
    const own = faults.filter((views) => silenced || !this.areFaultsSilenced([views], fixedSeverity)).flat()
    const effects = open.filter((condition) => condition.scope !== 'path' && !this.isSilenced(condition))
    const locations = [...own, ...effects, ...own.flatMap(listShutPort)]
    // A filter for exactly ERROR must still match an alert that its impact has made CRITICAL.
    const levels = severity === 'CRITICAL' ? [fixedSeverity, severity] : [severity]
    const routes = Object.fromEntries(
      levels.flatMap((level) => locations.flatMap((at) => Object.entries(this.route(at, level)))),
    )
    const informed = { ...routes, ...sent?.informed }
    const uninformed = Object.entries(routes).filter(([name]) => !Object.hasOwn(sent?.informed ?? {}, name))
    if (!isWorse && uninformed.length === 0) return undefined
    return {
      count: (last?.count ?? 0) + 1,
      time,
      severity,
      informed,
      recipients: isWorse ? informed : Object.fromEntries(uninformed),
      ...(isEscalation && { escalatedFrom: sent.severity }),
      ...(isWorse && update !== undefined && { update }),
      ...(silenced && { silenced }),
    }
  }

  /**
   * Returns true if silences match all faults of an alert, and so their effects.
   * @param severity that of the worst effect: a silence for warnings does not match their outage
   */
  areFaultsSilenced(faults: Faults, severity?: Severity): boolean {
    const isMatched = (view: AlertCondition) =>
      this.isSilenced(view) &&
      (!severity || severity === view.severity || this.isSilenced({ ...view, severity }))
    return faults.every((views) => views.some(isMatched))
  }

  isSilenced(condition: AlertCondition): boolean {
    if (!this.hasSilences) return false
    if (!this.cachedSilences.has(condition)) this.cachedSilences.set(condition, this.matchSilences(condition))
    return this.cachedSilences.get(condition)!
  }

  get hasSilences(): boolean {
    return this.settings.silences.length > 0
  }

  isNodeSilenced(hostname: string, severity: Severity = 'ERROR'): boolean {
    return findSilence(toEvent({ hostname, message: '' }, severity), this.settings) !== undefined
  }

  private matchSilences(condition: AlertCondition): boolean {
    const { source, name, peer, message, severity } = condition
    const { kind, gap, doubt, peerInterface = '', remoteNodes = [] } = getDiagnosis(condition)
    const thresholdRule = source === 'threshold' ? name : undefined
    const matches = (location: Location, type?: string) =>
      findSilence(toEvent(location, severity, type), this.settings, thresholdRule) !== undefined
    const matchesAll = (nodes: readonly string[]) =>
      nodes.length > 0 && nodes.every((hostname) => matches({ hostname, message }))
    // The node blamed for a missing route may be only one of those that lack it.
    if (gap) return matchesAll(gap.origins) || matchesAll(gap.nodes)
    // A silence at one end of a cable or a session also matches what the other end reports about it.
    const far =
      peer === undefined || kind === 'drop' ? [] : [{ hostname: peer, interface: peerInterface, message }]
    return (
      [condition, ...listShutPort(condition), ...far].some((location) => matches(location)) ||
      [remoteNodes, doubt?.from ?? [], doubt?.to ?? []].some(matchesAll) ||
      (source === 'event' && matches(condition, name))
    )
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

/** A port that was shut down reports no failure itself, and its owners must be notified too. */
function listShutPort({ diagnosis, message }: AlertCondition): Location[] {
  return diagnosis?.shutPort ? [{ ...diagnosis.shutPort, message }] : []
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
