import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../src/base/platform/log.ts'
import { expectSuccess } from '../cluster/form.ts'
import { AlertReceivers, type ReceivedNotification } from '../fabric/alert-receivers.ts'
import { parseShownAlerts } from '../fabric/alert-run.ts'
import { formatNotifications } from '../fabric/alert-verdict.ts'
import { runCleanups } from '../util/cleanup.ts'
import { until } from '../util/until.ts'
import type { Fault, Operation } from './cases.ts'
import { CLIENT } from './layout.ts'
import { SERVICE_PORT, type Service } from './services.ts'
import type { KubeTestbed } from './testbed.ts'

/** Only ends a hang. */
const TIMEOUT_MS = 180_000
/** Longer than any alert about a service waits, so a false one would have fired. */
const QUIET_MS = 75_000
/** How long a fault lasts after its page, unless an alert is pending. */
const HOLD_MS = 20_000

interface TrialResult {
  /** Empty if netq agreed with the connections. */
  readonly problems: readonly string[]
  /** Every notification, and the alerts before the operation was undone. */
  readonly evidence: string
}

const toServiceName = ({ name }: Service) => `default/${name}:http`

/** Applies one operation at a time, and compares netq's pages and traces with real connections. */
export class KubeTrial {
  private readonly testbed: KubeTestbed
  private readonly receivers = new AlertReceivers()
  /** The notifications before this index are judged. A straggler counts against the next operation. */
  private judgedCount = 0

  constructor(testbed: KubeTestbed) {
    this.testbed = testbed
  }

  async start(): Promise<void> {
    const { management, server } = this.testbed
    await this.testbed.start()
    await this.expectServed()
    await this.learnServices()
    await this.waitUntilQuiet()
    await this.receivers.start(management, server.address, server.netq)
  }

  /** The fault must lose connections, page once with its node and service, and resolve after the repair. */
  async runFault(fault: Fault): Promise<TrialResult> {
    const { node, service } = fault
    return await this.run(fault, 1, async () => {
      await until('connections are lost', async () => (await this.testbed.connect(service)).lostCount > 0)
      await this.waitForTrace(service, false)
      await until('it pages', () => this.listPages().length > 0, TIMEOUT_MS)
      await delay(HOLD_MS)
      await this.waitUntilNonePending()
      const [page] = this.listPages()
      if (this.isResolved(page!)) throw new Error('the alert resolved before the repair')
      const { alerts } = JSON.parse(
        (await this.testbed.server.netq('show', 'alerts', page!.alert!.id, 'json')).out,
      )
      // An alert about a missing route has a culprit only if its cause was found.
      const [{ culprit }] = alerts
      if (culprit !== null && culprit !== node) throw new Error(`the alert blames ${culprit}`)
      const forPeople = this.receivers.notifications.find(({ incident }) => incident === page!.alert?.id)
      // A cause is only probable, so it does not count.
      for (const title of [page!.text.split('; probable cause')[0], forPeople?.text])
        for (const name of [node, toServiceName(service)])
          if (!title?.includes(name)) throw new Error(`the page does not name ${name}: ${title}`)
    })
  }

  /** Afterwards every connection must be answered, and nothing above INFO may have been sent. */
  runHarmless(operation: Operation): Promise<TrialResult> {
    return this.run(operation, 0, async () => {
      await this.expectServed()
      await delay(QUIET_MS)
      await this.waitUntilNonePending()
    })
  }

  remove(): Promise<void> {
    return runCleanups(
      () => this.receivers.stop(),
      () => this.testbed.remove(),
    )
  }

  private async run(
    operation: Operation,
    pageCount: number,
    judge: () => Promise<void>,
  ): Promise<TrialResult> {
    const { cluster, mode, server } = this.testbed
    const problems: string[] = []
    const record = (error: unknown) => void problems.push(errorMessage(error))
    await this.learnServices()
    const startedAt = performance.now()
    await operation.apply(cluster, mode).then(judge).catch(record)
    const alerts = await server.netq('show', 'alerts', 'json')
    await operation.undo(cluster, mode)
    await this.waitForRecovery().catch(record)
    const { length } = this.listPages()
    if (length !== pageCount) problems.push(`${length} pages instead of ${pageCount}`)
    const notifications = formatNotifications(this.receivers.notifications.slice(this.judgedCount), startedAt)
    this.judgedCount = this.receivers.notifications.length
    return { problems, evidence: `${notifications}\n${alerts.out.replace(/\n */g, '')}` }
  }

  private async waitForRecovery(): Promise<void> {
    await this.expectServed()
    // Several faults break the same service, whose third alert would stay open.
    for (const { id, summary } of (await this.readAlerts()).alerts)
      if (summary.includes('flapping')) await expectSuccess(this.testbed.server.netq('accept', 'alert', id))
    await this.waitUntilQuiet()
    await until('each page is resolved', () => this.listPages().every((page) => this.isResolved(page)))
  }

  private async expectServed(): Promise<void> {
    await this.testbed.waitUntilServed()
    for (const service of this.testbed.cluster.services) await this.waitForTrace(service, true)
  }

  private async waitForTrace({ address }: Service, isDelivered: boolean): Promise<void> {
    const words = ['trace', address, 'from', CLIENT, 'port', String(SERVICE_PORT)]
    await this.testbed.server.waitForOutput(words, isDelivered ? 0 : 1)
  }

  /** By itself, netq takes two minutes to expect that a service keeps working. */
  private async learnServices(): Promise<void> {
    await this.testbed.server.waitForOutput(['learn', 'baseline'], 0)
  }

  /** Lists the webhook's notifications above INFO, without resolutions and repeated deliveries. */
  private listPages(): ReceivedNotification[] {
    const pages = this.receivers.notifications
      .slice(this.judgedCount)
      .filter(({ receiver, isResolution }) => receiver === 'webhook' && !isResolution)
      .filter(({ text }) => !text.startsWith('INFO'))
    return [...new Map(pages.map((page) => [page.id, page])).values()]
  }

  private isResolved(page: ReceivedNotification): boolean {
    return this.receivers.notifications.some(
      ({ isResolution, alert }) => isResolution && alert !== undefined && alert.id === page.alert?.id,
    )
  }

  private async readAlerts() {
    return parseShownAlerts(await expectSuccess(this.testbed.server.netq('show', 'alerts', 'json')))
  }

  private waitUntilNonePending(): Promise<void> {
    const isSettled = async () => (await this.readAlerts()).alerts.every(({ state }) => state !== 'pending')
    return until('no alert is pending', isSettled, TIMEOUT_MS)
  }

  private waitUntilQuiet(): Promise<void> {
    const isQuiet = async () => {
      const { alerts, evaluation } = await this.readAlerts()
      const open = [...alerts.map(({ summary }) => summary), ...(evaluation?.problems ?? [])]
      if (open.length > 0) throw new Error(open.join('; '))
      return evaluation?.current === true
    }
    return until('alerts are evaluated, and none is open', isQuiet, TIMEOUT_MS)
  }
}
