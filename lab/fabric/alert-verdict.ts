import { RECEIVER_NAMES, type ReceivedNotification } from './alert-receivers.ts'

/** When the fault began and was healed, by `performance.now()`. */
export interface FaultTimes {
  readonly startedAt: number
  readonly healedAt: number
}

export interface AlertVerdict {
  /** The time from the fault to the notification, and from the healing to the resolution, per receiver. */
  readonly firedMs: readonly (number | undefined)[]
  readonly resolvedMs: readonly (number | undefined)[]
  /** Repeated deliveries, which a receiver can recognize by their ID. */
  readonly duplicates: number
  /** Empty if each receiver got exactly one notification in time, and its resolution after the healing. */
  readonly problems: readonly string[]
}

export function judgeNotifications(
  notifications: readonly ReceivedNotification[],
  { startedAt, healedAt }: FaultTimes,
  deadlineMs: number,
): AlertVerdict {
  const byId = Map.groupBy(notifications, ({ receiver, id }) => `${receiver} ${id}`)
  const distinct = [...byId.values()].map(([first]) => first!)
  const verdicts = RECEIVER_NAMES.map((name) => {
    const own = distinct.filter(({ receiver }) => receiver === name)
    const firings = own.filter(({ isResolution }) => !isResolution)
    const resolutions = own.filter(({ isResolution }) => isResolution)
    const [firing] = firings
    const [resolution] = resolutions
    const firedMs = firing && firing.receivedAt - startedAt
    const resolvedMs = resolution && resolution.receivedAt - healedAt
    const problems = [
      firings.length !== 1 && `${firings.length} notifications`,
      resolutions.length !== 1 && `${resolutions.length} resolutions`,
      own.some(({ type }) => type !== 'Alert') && 'an event that is not an alert',
      (firedMs ?? 0) > deadlineMs && `notified after more than ${deadlineMs / 1000} s`,
      (resolvedMs ?? 0) < 0 && 'resolved before the healing',
      resolution &&
        !firings.some(({ incident }) => incident === resolution.incident) &&
        'resolved another alert',
    ]
    return { firedMs, resolvedMs, problems: problems.flatMap((text) => (text ? `${name}: ${text}` : [])) }
  })
  return {
    firedMs: verdicts.map(({ firedMs }) => firedMs),
    resolvedMs: verdicts.map(({ resolvedMs }) => resolvedMs),
    duplicates: notifications.length - distinct.length,
    problems: verdicts.flatMap(({ problems }) => problems),
  }
}

/** Formats one line per notification, with the seconds since `startedAt`. */
export const formatNotifications = (notifications: readonly ReceivedNotification[], startedAt: number) =>
  notifications
    .map(({ receivedAt, receiver, isResolution, incident, text }) => {
      const seconds = ((receivedAt - startedAt) / 1000).toFixed(1).padStart(7)
      return `${seconds} s  ${receiver.padEnd(12)} ${isResolution ? 'resolved' : 'firing  '} [${incident}] ${text}`
    })
    .join('\n')

/** Lists what would wake someone: the webhook's notifications, without resolutions and information. */
export const listPages = (notifications: readonly ReceivedNotification[]): ReceivedNotification[] =>
  notifications.filter(
    ({ receiver, isResolution, type, text }) =>
      receiver === 'webhook' && !isResolution && (type === 'Alert' || !text.startsWith('INFO')),
  )
