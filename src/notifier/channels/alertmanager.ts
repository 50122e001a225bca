import type { IntegrationOfType } from '../../settings/notifier/channel-types.ts'
import { type Channel, type Notification, SEVERITIES, type SendResult, type Severity } from '../channel.ts'
import { evictOldest } from '../evict-oldest.ts'
import { AdaptiveBatcher, type DeliveryResult } from './adaptive-batcher.ts'
import { type PostableAlert, toEndedAlert, toFiringAlert, toSupersededAlert } from './alertmanager-format.ts'
import { HttpPoster } from './http-post.ts'
import type { ChannelContext, IntegrationType } from './integration-type.ts'

const ALERTS_PATH = '/api/v2/alerts'
/** The batch size of Prometheus, which proxies in front of Alertmanager are sized for. */
const MAX_BATCH_SIZE = 64
/** The oldest entries are evicted first. */
const MAX_REMEMBERED_SUBJECTS = 10_000
const MAX_MISSED_ENDS = 500

type AlertmanagerSettings = IntegrationOfType<'alertmanager'>

/** Posts alerts and events to the Alertmanager API v2. */
export const alertmanagerIntegration: IntegrationType<'alertmanager'> = {
  tracksIncidents: true,
  createChannel: (settings, context) => new AlertmanagerChannel(settings, context),
}

/** Alerts keyed by their labels, so that the last state of each wins. */
type AlertsByLabels = Map<string, PostableAlert>

interface ClusterMember {
  readonly poster: HttpPoster
  /** The ends that only other members accepted. Without them, this member would keep notifying. */
  readonly missedEnds: AlertsByLabels
}

class AlertmanagerChannel implements Channel {
  private readonly settings: AlertmanagerSettings
  private readonly members: readonly ClusterMember[]
  private readonly batcher = new AdaptiveBatcher(MAX_BATCH_SIZE)
  /** The severities posted for each subject of a plain event, because its recovery does not tell. */
  private readonly postedSeverities = new Map<string, Set<Severity>>()
  private memberProblem: string | undefined

  constructor(settings: AlertmanagerSettings, context: ChannelContext) {
    this.settings = settings
    this.members = settings.urls.map((url) => ({
      poster: new HttpPoster(toAlertsUrl(url), settings, context),
      missedEnds: new Map(),
    }))
  }

  send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    return this.postBatches(notifications, (notification, now) => this.toAlerts(notification, now), signal)
  }

  /** Sends them all, however slow the receiver is, because it would end those that are left out. */
  async refresh(firing: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    const toAlerts = ({ event }: Notification, now: number) => [toFiringAlert(event, now)]
    let accepted = 0
    while (true) {
      const result = await this.postBatches(firing.slice(accepted), toAlerts, signal)
      accepted += result.accepted
      if (result.problem !== undefined || accepted === firing.length) return { ...result, accepted }
    }
  }

  forget(): void {
    this.postedSeverities.clear()
    // Sent later, an end could cancel a newer failure.
    for (const { missedEnds } of this.members) missedEnds.clear()
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map(({ poster }) => poster.close()))
  }

  private async postBatches(
    notifications: readonly Notification[],
    toAlerts: (notification: Notification, now: number) => PostableAlert[],
    signal: AbortSignal,
  ): Promise<SendResult> {
    // An empty request delivers the missed ends, and shows when a member is back.
    if (notifications.length === 0 && this.memberProblem !== undefined) await this.post([], signal)
    const result = await this.batcher.send(notifications, signal, (batch, batchSignal) => {
      const now = Date.now()
      return this.post(
        batch.flatMap((notification) => toAlerts(notification, now)),
        batchSignal,
      )
    })
    return this.memberProblem === undefined ? result : { ...result, partialProblem: this.memberProblem }
  }

  private toAlerts({ event, filter }: Notification, now: number): PostableAlert[] {
    const { alert, recovers, subject } = event
    if (alert) {
      if (recovers) return [toEndedAlert(event, alert.severity, now)]
      // The severity is a label, for routing, so an escalation replaces the alert.
      // The channels of a threshold rule get it regardless of their minimum severity.
      const sent = filter === 'channel' ? SEVERITIES : this.listSentSeverities()
      const previous = sent.filter((severity) => severity === alert.escalatedFrom)
      return [
        ...previous.map((severity) => toSupersededAlert(event, severity, now)),
        toFiringAlert(event, now),
      ]
    }
    const posted = this.postedSeverities.get(subject)
    if (recovers) {
      // Another server may have posted the failure.
      const isFailure = (severity: Severity) => severity !== 'INFO'
      const severities = [...(posted ?? [])]
      if (!severities.some(isFailure)) severities.push(...this.listSentSeverities().filter(isFailure))
      return severities.map((severity) => toEndedAlert(event, severity, now))
    }
    this.postedSeverities.set(subject, new Set(posted).add(event.severity))
    evictOldest(this.postedSeverities, MAX_REMEMBERED_SUBJECTS)
    return [toFiringAlert(event, now)]
  }

  private listSentSeverities(): Severity[] {
    return SEVERITIES.slice(SEVERITIES.indexOf(this.settings.severity))
  }

  /** Posts to all members. One is enough, because each of them notifies. */
  private async post(alerts: readonly PostableAlert[], signal: AbortSignal): Promise<DeliveryResult> {
    const results = await Promise.all(this.members.map((member) => this.postToMember(member, alerts, signal)))
    const failures = results.filter((result) => result.outcome !== 'accepted')
    if (failures.length === results.length)
      return failures.find(({ outcome }) => outcome === 'retry') ?? failures[0]!
    const problems = failures.map(({ problem }) => problem).join('; ')
    const count = `${failures.length} of ${results.length} Alertmanagers`
    this.memberProblem = failures.length === 0 ? undefined : `${count}: ${problems}`
    return { outcome: 'accepted' }
  }

  private async postToMember(
    { poster, missedEnds }: ClusterMember,
    alerts: readonly PostableAlert[],
    signal: AbortSignal,
  ): Promise<DeliveryResult> {
    const latest: AlertsByLabels = new Map(missedEnds)
    // Before the request, because another one can add to them meanwhile.
    missedEnds.clear()
    for (const alert of alerts) latest.set(JSON.stringify(alert.labels), alert)
    const body = JSON.stringify([...latest.values()])
    const result = await poster.post(body, signal, toAuthHeaders(this.settings))
    if (result.outcome !== 'retry') return result
    for (const [labels, alert] of latest)
      if (Date.parse(alert.endsAt) <= Date.now()) missedEnds.set(labels, alert)
    evictOldest(missedEnds, MAX_MISSED_ENDS)
    return result
  }
}

/** Accepts the base URL, with or without a route prefix, or the full URL of the API. */
function toAlertsUrl(base: string): string {
  const url = new URL(base)
  url.pathname = `${url.pathname.replace(/(\/api\/v[12](\/alerts)?)?\/*$/, '')}${ALERTS_PATH}`
  return url.href
}

function toAuthHeaders({ user, password, token }: AlertmanagerSettings): Record<string, string> {
  if (token !== undefined) return { authorization: `Bearer ${token}` }
  if (user === undefined) return {}
  return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` }
}
