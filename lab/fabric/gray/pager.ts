import { until } from '../../util/until.ts'
import type { AlertReceivers } from '../alert-receivers.ts'
import type { AlertRunner } from '../alert-run.ts'
import type { Page } from './score.ts'

/** A monitoring system whose pages are scored. */
export interface Pager {
  readonly name: string
  /** How long a fault must last before the lack of a page counts as a miss. */
  readonly deadlineMs: number
  /** Lists all pages so far, in order of arrival. */
  listPages(): readonly Page[]
  /** Waits until no alert is open, after a repair. Rejects if one had to be left or closed by hand. */
  waitUntilResolved(): Promise<void>
}

const RESOLUTION_TIMEOUT_MS = 150_000
const ACCEPTANCE_TIMEOUT_MS = 20_000

/** netq's pages, as its webhook gets them. */
export class NetqPager implements Pager {
  readonly name = 'netq'
  readonly deadlineMs: number
  private readonly receivers: AlertReceivers
  private readonly alerts: AlertRunner

  constructor(receivers: AlertReceivers, alerts: AlertRunner, deadlineMs: number) {
    this.receivers = receivers
    this.alerts = alerts
    this.deadlineMs = deadlineMs
  }

  listPages(): Page[] {
    const pages = this.receivers.notifications.filter(
      ({ receiver, isResolution, text }) =>
        receiver === 'webhook' && !isResolution && !text.startsWith('INFO'),
    )
    // A repeated delivery has the same ID.
    return [...Map.groupBy(pages, ({ id }) => id).values()].map(([first]) => {
      const { receivedAt, text, alert } = first!
      return { receivedAt, text, cause: alert?.cause, details: this.listDetails(alert?.id) }
    })
  }

  /** The webhook lists every condition, for programs. Alertmanager gets the lines that a person reads. */
  private listDetails(alertId: string | undefined): string[] {
    return this.receivers.notifications
      .filter(({ incident, isResolution }) => incident === alertId && !isResolution)
      .flatMap(({ description }) => description?.split('\n') ?? [])
  }

  async waitUntilResolved(): Promise<void> {
    const isResolved = async () => {
      // The alert of a flapping link stays open on purpose.
      await this.alerts.acceptAlerts(({ summary }) => /\bflap/i.test(summary))
      await this.alerts.waitUntilQuiet(1)
      return true
    }
    try {
      await until('the alerts resolve', isResolved, RESOLUTION_TIMEOUT_MS)
    } catch (error) {
      // An alert that stays open would absorb the faults that follow.
      await this.alerts.acceptAlerts(() => true)
      await this.alerts.waitUntilQuiet(ACCEPTANCE_TIMEOUT_MS)
      throw error
    }
  }
}
