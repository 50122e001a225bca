import { onTestFinished, vi } from 'vitest'
import { createLog } from '../../../src/base/platform/log.ts'
import { createChannel } from '../../../src/notifier/channels/index.ts'
import { MISSED_ALERT_FORMS } from '../../../src/notifier/dispatch/missed-alerts.ts'
import { ReceiverQueue } from '../../../src/notifier/dispatch/receiver-queue.ts'
import { routeEvent } from '../../../src/notifier/dispatch/routing.ts'
import type { NotifierStore } from '../../../src/notifier/store/notifier-store.ts'
import type { AlertNotification, StoredAlert } from '../../../src/protocol/alerts/alert.ts'
import type { Integration } from '../../../src/settings/notifier/channel-types.ts'
import { createChannelContext, startHttpReceiver } from './receiver.ts'

export const RECEIVER = 'oncall'
const ROUTES = { [RECEIVER]: 'default' }
const neverAborted = new AbortController().signal

export function firing(id: number, page: Partial<AlertNotification> = {}): StoredAlert {
  const { severity = 'ERROR', time = Date.now() } = page
  return {
    ...{ id: String(id), state: 'firing', severity, hostname: 'leaf01', summary: `fault ${id}.` },
    ...{ since: time, firedAt: time, conditions: [] },
    notification: { count: 1, time, severity, recipients: ROUTES, informed: ROUTES, ...page },
  }
}

export const resolved = (alert: StoredAlert): StoredAlert => ({
  ...alert,
  state: 'resolved',
  resolvedAt: Date.now(),
})

export const listFiring = (count: number) => Array.from({ length: count }, (_, n) => firing(n + 1))

/** One receiver's queue with a real channel and store, and clocks that the test advances. */
export class LedgerRig {
  queue: ReceiverQueue
  /** The bodies of the accepted requests. */
  readonly accepted = []
  /** All requests, with their monotonic times. */
  readonly requests: { body: string; at: number }[] = []
  /** Returns the status for a request. */
  answer: (body: string) => number | Promise<number> = () => 200
  private readonly store: NotifierStore
  private integration: Integration

  private constructor(store: NotifierStore) {
    this.store = store
  }

  static async start(store: NotifierStore, settings: object): Promise<LedgerRig> {
    vi.useFakeTimers({ toFake: ['performance', 'Date'] })
    const rig = new LedgerRig(store)
    const server = await startHttpReceiver(({ body }, reply) => {
      rig.requests.push({ body, at: performance.now() })
      void Promise.resolve(rig.answer(body)).then((status) => {
        if (status === 200) rig.accepted.push(JSON.parse(body))
        reply.writeHead(status, status === 429 ? { 'retry-after': '3600' } : {}).end()
      })
      return true
    })
    onTestFinished(async () => {
      vi.useRealTimers()
      vi.restoreAllMocks()
      await server.close()
    })
    const url = server.url('/')
    rig.integration = { name: RECEIVER, severity: 'INFO', url, urls: [url], secret: 's', ...settings }
    rig.failOver()
    return rig
  }

  /** Replaces the queue with one that has only what is stored. */
  failOver(): void {
    const { integration } = this
    const channel = createChannel(integration, createChannelContext())
    onTestFinished(() => channel.close())
    const filters = [{ name: 'default', rule: {}, output: 'ALL', terminateOnMatch: true }]
    const settings = { integrations: [integration], filters, silences: [] }
    this.queue = new ReceiverQueue({
      integration: RECEIVER,
      channel,
      route: (event) => routeEvent(event, settings).get(RECEIVER),
      log: createLog('test', 'error'),
      record: () => {},
      flushStore: async () => {},
      missedAlerts: MISSED_ALERT_FORMS[integration.type],
      awaitsRecoveries: true,
      isDamping: () => true,
    })
  }

  step(): Promise<boolean> {
    return this.queue.step(this.store, neverAborted)
  }

  /** Steps the queue once for each second. */
  async run(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      await this.step()
      vi.advanceTimersByTime(1000)
    }
  }

  /** Lets time pass without a step. The uptime follows, or it would count as a jump of the clock. */
  skip(ms: number): void {
    const uptime = process.uptime() + ms / 1000
    vi.spyOn(process, 'uptime').mockReturnValue(uptime)
    vi.advanceTimersByTime(ms)
  }

  put(...alerts: StoredAlert[]): Promise<void> {
    return this.observe(...alerts.map((alert) => [`alert ${alert.id}`, alert] as const))
  }

  remove(...alerts: StoredAlert[]): Promise<void> {
    return this.observe(...alerts.map(({ id }) => [`alert ${id}`, undefined] as const))
  }

  observe(...rows: (readonly [key: string, row: object | undefined])[]): Promise<void> {
    return this.store.writeObservations(
      rows.map(([key, row]) => ({ table: 'cluster', host: 'cluster', key, row })),
    )
  }

  /** Logs one plain event. */
  rotten(host: string): Promise<void> {
    return this.store.writeObservations(
      ['Fresh', 'Rotten'].map((status) => ({ table: 'agent', host, key: host, row: { status } })),
    )
  }

  /** For a webhook: the events of each accepted request, as `<alert or subject> <state>`. */
  get batches(): string[][] {
    return this.accepted.map(({ events }) =>
      events.map(({ alert, subject, recovers, severity }) =>
        [alert?.id ?? subject, alert?.correction ? 'corrected' : recovers ? 'resolved' : severity].join(' '),
      ),
    )
  }

  /** For PagerDuty. */
  get actions(): string[] {
    return this.accepted.map(({ event_action, dedup_key }) => `${event_action} ${dedup_key}`)
  }
}
