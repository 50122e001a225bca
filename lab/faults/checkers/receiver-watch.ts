import {
  type AlertsResponse,
  type ApiAlert,
  DELIVERY_STATUSES,
} from '../../../src/protocol/alerts/api-alerts.ts'
import { STABLE_MS } from '../../../src/protocol/alerts/timing.ts'
import { SWITCH_HOSTS } from '../testbed/switch-source.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { findLastingViolation, isReached } from './is-reached.ts'
import { compareReceivers } from './receivers.ts'
import { type CheckTally, PROMISE_MS } from './tally.ts'

/** A retry is due within 30 s, and may first find that a duty has to move. */
const CATCH_UP_TIMEOUT_MS = 2 * PROMISE_MS
const LISTED_VIOLATIONS = 5

/** Reads the alerts as an operator does, and requires that the receivers come to agree with them. */
export class ReceiverWatch {
  private readonly testbed: Testbed
  private readonly tally: CheckTally
  /** By ID, for resolved alerts, whose routing no longer changes. */
  private readonly wasRouted = new Map<string, boolean>()

  constructor(testbed: Testbed, tally: CheckTally) {
    this.testbed = testbed
    this.tally = tally
  }

  /** All faults must have healed. */
  async check(): Promise<void> {
    const violation = await findLastingViolation(async () => {
      const violations = compareReceivers(this.testbed.receivers!.all, await this.readRoutedAlerts())
      if (violations.length === 0) return undefined
      const omitted = violations.length - LISTED_VIOLATIONS
      return (
        violations.slice(0, LISTED_VIOLATIONS).join(' | ') + (omitted > 0 ? ` | and ${omitted} more` : '')
      )
    }, CATCH_UP_TIMEOUT_MS)
    this.tally.record('receivers', violation)
  }

  /** Ends a run. It first waits for the alerts of the last repaired ports to resolve. */
  async checkFinally(): Promise<void> {
    const isSettling = ({ hostname, state, flapping }: ApiAlert) =>
      SWITCH_HOSTS.includes(hostname) && state !== 'resolved' && !flapping
    await isReached(async () => !(await this.readAlerts('all')).some(isSettling), STABLE_MS + PROMISE_MS)
    await this.check()
  }

  private async readRoutedAlerts(): Promise<ApiAlert[]> {
    const told = new Set(
      this.testbed.receivers!.all.flatMap(({ events }) => events.map((one) => one.alert?.id)),
    )
    const routed: ApiAlert[] = []
    for (const alert of await this.readAlerts('all')) {
      if (alert.firedAt === null) continue
      if (told.has(alert.id) || SWITCH_HOSTS.includes(alert.hostname) || (await this.isRouted(alert)))
        routed.push(alert)
    }
    return routed
  }

  /** An alert about a server is only listed, because the channels get its event. */
  private async isRouted({ id, state }: ApiAlert): Promise<boolean> {
    const known = this.wasRouted.get(id)
    if (known !== undefined) return known
    const [alert] = await this.readAlerts(id)
    const isRouted = (alert?.deliveries ?? []).some(({ status }) =>
      DELIVERY_STATUSES.some((one) => one === status),
    )
    if (state === 'resolved') this.wasRouted.set(id, isRouted)
    return isRouted
  }

  private async readAlerts(selection: string): Promise<readonly ApiAlert[]> {
    return (await this.testbed.query<AlertsResponse>('show', 'alerts', selection)).alerts
  }
}
