import type { IncomingMessage, ServerResponse } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { monotonicMs } from '../../verify/agent-journal.ts'

/** The fields of docs/reference/webhook.md that the checks read. */
interface WebhookEvent {
  readonly id: string
  readonly time: string
  readonly hostname: string
  readonly type: string
  readonly severity: string
  readonly subject: string
  readonly message: string
  readonly recovers: boolean
  readonly alert?: { readonly id: string; readonly conditions: readonly string[] }
}

/** An event that a receiver has processed. Its times are monotonic. */
export interface ReceivedEvent extends WebhookEvent {
  /** When its request arrived. */
  readonly requestTime: number
  readonly processedTime: number
  /** True if its recovery follows in the same request. */
  readonly isWithRecovery: boolean
}

export interface RefusedRequest {
  readonly time: number
  readonly events: readonly WebhookEvent[]
}

export interface Refusal {
  readonly status: number
  readonly retryAfterS?: number
  /** Refuses only the requests with an alert about this port. */
  readonly port?: string
}

export interface Slowness {
  readonly perRequestMs: number
  readonly perEventMs: number
}

/** The program behind one webhook channel. It records what it is told, including repeats. */
export class Receiver {
  readonly name: string
  /** In order of processing. */
  readonly events: ReceivedEvent[] = []
  readonly refusedRequests: RefusedRequest[] = []
  /** While it is set, every server gets this response. */
  refusal: Refusal | undefined
  /** While it is set, the receiver also abandons a request whose sender has hung up. */
  slowness: Slowness | undefined

  constructor(name: string) {
    this.name = name
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { events } = (await json(request)) as { events: readonly WebhookEvent[] }
    const requestTime = monotonicMs()
    const port = this.refusal?.port
    if (this.refusal && (port === undefined || events.some((event) => isAboutPort(event, port)))) {
      const { status, retryAfterS } = this.refusal
      this.refusedRequests.push({ time: requestTime, events })
      response.writeHead(status, retryAfterS === undefined ? {} : { 'retry-after': `${retryAfterS}` }).end()
      return
    }
    if (this.slowness) await delay(this.slowness.perRequestMs)
    for (const [i, event] of events.entries()) {
      if (this.slowness) {
        await delay(this.slowness.perEventMs)
        if (response.closed) return
      }
      const isWithRecovery = events
        .slice(i + 1)
        .some(({ subject, recovers }) => recovers && subject === event.subject)
      this.events.push({ ...event, requestTime, processedTime: monotonicMs(), isWithRecovery })
    }
    response.writeHead(204).end()
  }
}

/** Keeps the first arrival of each event. A repeat has the same ID. */
export function dropRepeats(events: readonly ReceivedEvent[]): ReceivedEvent[] {
  return [...Map.groupBy(events, ({ id }) => id).values()].map(([first]) => first!)
}

/** True for the page or the resolution of an alert about a port. @param port such as `canary swp1` */
export function isAboutPort({ alert, message }: WebhookEvent, port: string): boolean {
  const pattern = new RegExp(`\\b${port}\\b`)
  return alert !== undefined && [message, ...alert.conditions].some((text) => pattern.test(text))
}

/** True for a notification that writes have stopped or resumed. */
export const isAboutWrites = ({ subject }: WebhookEvent): boolean => subject === 'Cluster cluster writes'
