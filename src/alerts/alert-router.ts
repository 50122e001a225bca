import { IdentityCache } from '../network/memo/identity-cache.ts'
import type { NotifierSettings } from '../notifier/config/parse.ts'
import { applyFilters, findSilence, listFilterReceivers } from '../notifier/dispatch/routing.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { AlertRoutes, Event, Severity } from '../protocol/alerts/notifications.ts'
import type { UnsentReason } from '../protocol/alerts/unsent-reasons.ts'
import { isSilenceActive } from '../protocol/notifier/silence.ts'
import { getDiagnosis } from './tracked-condition.ts'

/** Matching is repeated in every step for every open condition, so its results are kept. */
const MAX_CACHED_RESULTS = 100_000

/** The part of a condition that a filter or a silence can match. */
interface Location extends Pick<AlertCondition, 'hostname' | 'interface' | 'message' | 'channels'> {
  /** With `channels`: the threshold rule. */
  readonly name?: string
}

export interface RoutingRequest {
  /** The conditions that have not cleared. */
  readonly open: readonly AlertCondition[]
  /** The views of each of the alert's own faults. */
  readonly faults: readonly (readonly AlertCondition[])[]
  /** The severity of the page. */
  readonly severity: Severity
  /** The highest severity of a condition. */
  readonly conditionSeverity: Severity
  /** True if the whole alert is silenced. It is then routed for the record. */
  readonly isSilenced: boolean
}

export interface Routing {
  readonly routes: AlertRoutes
  /** Why each other channel is not among them. */
  readonly skipped: readonly UnsentReason[]
}

/** Matches conditions with the filters and the silences. Valid for one version of the settings. */
export class AlertRouter {
  /** Equal for settings that route alike. Only the silences in effect are a part of it. */
  readonly signature: string
  private readonly settings: NotifierSettings
  private readonly cachedRoutings = new Map<string, Routing>()
  private readonly cachedSilences = new IdentityCache<AlertCondition, string | undefined>()

  constructor(settings: NotifierSettings, now: number) {
    const active = settings.silences.filter((silence) => isSilenceActive(silence, now))
    // Conditions are matched as events of time 0.
    this.settings = { ...settings, silences: active.map((silence) => ({ ...silence, from: 0 })) }
    this.signature = JSON.stringify(this.settings)
  }

  get hasSilences(): boolean {
    return this.settings.silences.length > 0
  }

  /** Returns equal text for conditions that would go to the same receivers. */
  getRoutingKey(condition: AlertCondition): string {
    if (this.isSilenced(condition)) return 'silenced'
    return JSON.stringify(Object.keys(this.route(condition, condition.severity).routes))
  }

  /** A cable fails between the nodes of two teams. Both get the alert: each of its locations is routed. */
  routeAlert(request: RoutingRequest): Routing {
    const { severity, conditionSeverity } = request
    const locations = this.listLocations(request)
    const routings = locations.map((location) => this.route(location, severity))
    // A filter for exactly ERROR must still match an alert that its impact has made CRITICAL.
    const lower = severity === 'CRITICAL' ? locations.map((one) => this.route(one, conditionSeverity)) : []
    const routes = Object.fromEntries([...lower, ...routings].flatMap((one) => Object.entries(one.routes)))
    if (this.settings.integrations.length === 0) return { routes, skipped: [{ code: 'no-channel' }] }
    // The first location is the fault that names the alert.
    const skipped = routings[0]?.skipped.filter(({ channel }) => !Object.hasOwn(routes, channel!)) ?? []
    return { routes, skipped }
  }

  /**
   * Returns the name of a silence that matches any view of a fault.
   * @param severity that of the worst effect: a silence for warnings does not match their outage
   */
  findFaultSilence(views: readonly AlertCondition[], severity?: Severity): string | undefined {
    for (const view of views.filter((one) => this.isSilenced(one))) {
      const isAsSevere = severity === undefined || severity === view.severity
      const name = this.findConditionSilence(isAsSevere ? view : { ...view, severity })
      if (name !== undefined) return name
    }
    return undefined
  }

  isSilenced(condition: AlertCondition): boolean {
    return this.findConditionSilence(condition) !== undefined
  }

  isNodeSilenced(hostname: string, severity: Severity = 'ERROR'): boolean {
    return findSilence(toEvent({ hostname, message: '' }, severity), this.settings) !== undefined
  }

  /** The owners of a silenced part get no page. A lost path is routed only as an alert's own fault. */
  private listLocations({ open, faults, conditionSeverity, isSilenced }: RoutingRequest): Location[] {
    const own = faults
      .filter((views) => isSilenced || this.findFaultSilence(views, conditionSeverity) === undefined)
      .flat()
    const effects = open.filter(
      (condition) => condition.scope !== 'path' && !condition.isSentAsEvent && !this.isSilenced(condition),
    )
    return [...own, ...effects, ...own.flatMap(listShutPort)]
  }

  private findConditionSilence(condition: AlertCondition): string | undefined {
    if (!this.hasSilences) return undefined
    return this.cachedSilences.get(condition, () => this.matchSilences(condition))
  }

  private matchSilences(condition: AlertCondition): string | undefined {
    const { source, name, peer, message, severity } = condition
    const { kind, gap, doubt, peerInterface = '', remoteNodes = [] } = getDiagnosis(condition)
    const thresholdRule = source === 'threshold' ? name : undefined
    const match = (location: Location, type?: string) =>
      findSilence(toEvent(location, severity, type), this.settings, thresholdRule)
    const matchAll = (nodes: readonly string[] = []) => {
      const matchNode = (hostname: string) => match({ hostname, message })
      return nodes.length > 0 && nodes.every((node) => matchNode(node)) ? matchNode(nodes[0]!) : undefined
    }
    // A route is missing on three leaves. A silence of the one that is blamed does not match it.
    if (gap) return matchAll(gap.origins) ?? matchAll(gap.nodes)
    // leaf01 is silenced, and spine01 reports the cable or the session to it.
    const far =
      peer === undefined || kind === 'drop' ? [] : [{ hostname: peer, interface: peerInterface, message }]
    for (const location of [condition, ...listShutPort(condition), ...far]) {
      const silence = match(location)
      if (silence !== undefined) return silence
    }
    // leaf01 reports that it cannot verify its paths to server01, which is silenced.
    const ofOtherNodes = matchAll(remoteNodes) ?? matchAll(doubt?.from) ?? matchAll(doubt?.to)
    if (ofOtherNodes !== undefined) return ofOtherNodes
    // A silence for `type: Link` matches the condition that such an event has begun.
    return source === 'event' ? match(condition, name) : undefined
  }

  private route(location: Location, severity: Severity): Routing {
    const ownChannels = this.routeToOwnChannels(location)
    if (ownChannels) return ownChannels
    const key = [severity, location.hostname, location.interface, location.message].join('\t')
    const cached = this.cachedRoutings.get(key)
    if (cached) return cached
    const { routes, skipped } = applyFilters(toEvent(location, severity), this.settings)
    const routing = {
      routes: Object.fromEntries([...routes].map(([name, { filter }]) => [name, filter])),
      skipped,
    }
    if (this.cachedRoutings.size >= MAX_CACHED_RESULTS) this.cachedRoutings.clear()
    this.cachedRoutings.set(key, routing)
    return routing
  }

  /** A threshold rule names its channels. If they have all been deleted, it follows the filters. */
  private routeToOwnChannels({ channels, name: rule }: Location): Routing | undefined {
    if (!channels) return undefined
    const existing = this.settings.integrations.map(({ name }) => name)
    const output = channels.filter((name) => existing.includes(name))
    if (output.length === 0) return undefined
    const receivers = listFilterReceivers({ output }, this.settings)
    return {
      routes: Object.fromEntries(receivers.map((name) => [name, 'channel'])),
      skipped: existing
        .filter((channel) => !output.includes(channel))
        .map((channel) => ({ code: 'other-channels', channel, ...(rule && { name: rule }) })),
    }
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
