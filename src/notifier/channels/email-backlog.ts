import { toSettledTime } from '../../base/platform/clock.ts'
import type { Backlog, Notification, SendResult, SettledNotification } from '../channel.ts'
import type { AdaptiveBatcher, DeliveryFailure, DeliveryResult } from './adaptive-batcher.ts'

/** Greylisting usually lasts 1 to 5 minutes. */
const RETRY_INTERVAL_MS = 60_000
/** As long as mail servers keep trying (RFC 5321, section 4.5.4.1). */
const MAX_AGE_MS = 5 * 24 * 3_600_000
/** Bounds the stored state. The oldest are given up first. */
const MAX_ENTRIES = 2000
const MAX_BATCH_SIZE = 500

export type MailResult =
  /** `deferred` lists the recipients that did not get the mail, but may accept it later. */
  | {
      readonly outcome: 'accepted'
      readonly deferred: readonly string[]
      readonly problem: string | undefined
    }
  | DeliveryFailure

export interface MailSender {
  readonly recipients: readonly string[]
  /** It outlives the backlog, which is loaded again whenever the duty returns. */
  readonly batcher: AdaptiveBatcher
  deliver(batch: readonly Notification[], to: readonly string[], signal: AbortSignal): Promise<MailResult>
}

interface DeferredEntry {
  readonly notification: Notification
  /** In epoch milliseconds. */
  readonly since: number
  /** Those who still have to get it. */
  recipients: readonly string[]
}

export const describeDeferral = (recipients: readonly string[], reason: string | undefined): string =>
  `mail to ${recipients.join(', ')} is deferred${reason === undefined ? '' : `: ${reason}`}`

/**
 * Keeps the plain events of the recipients that the server deferred while it accepted others. Their later
 * events wait too, so that a recovery never arrives before its failure.
 */
export class EmailBacklog implements Backlog {
  private readonly sender: MailSender
  private readonly settled: SettledNotification[] = []
  private entries: DeferredEntry[]
  private notBefore = 0
  /** Halved after a rejection, to isolate the notification that causes it. */
  private drainSize = MAX_BATCH_SIZE
  private lastProblem: string | undefined

  constructor(sender: MailSender, state: string) {
    this.sender = sender
    this.entries = JSON.parse(state || '[]') as DeferredEntry[]
    this.release(this.entries, (recipient) => !sender.recipients.includes(recipient))
  }

  get problem(): string | undefined {
    const waiting = this.listWaitingRecipients()
    return waiting.length === 0 ? undefined : describeDeferral(waiting, this.lastProblem)
  }

  send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    return this.sender.batcher.send(notifications, signal, (batch, stop) => this.sendBatch(batch, stop))
  }

  isDue(): boolean {
    return this.entries.length > 0 && performance.now() >= this.notBefore
  }

  /** Sends each waiting recipient one mail. */
  async drain(signal: AbortSignal): Promise<undefined> {
    let hasFailed = false
    const listEntries = (recipient: string) =>
      this.entries.filter(({ recipients }) => recipients.includes(recipient)).slice(0, this.drainSize)
    // Recipients that wait for the same notifications share a mail.
    const groups = Map.groupBy(this.listWaitingRecipients(), (recipient) =>
      listEntries(recipient)
        .map(({ notification }) => notification.event.id)
        .join(),
    )
    const mails = [...groups.values()].map((to) => ({ to, entries: listEntries(to[0]!) }))
    this.drainSize = Math.min(MAX_BATCH_SIZE, this.drainSize * 2)
    for (const { to, entries } of mails) {
      const result = await this.sender.deliver(
        entries.map(({ notification }) => notification),
        to,
        signal,
      )
      this.lastProblem = result.problem ?? this.lastProblem
      const deferred = result.outcome === 'accepted' ? result.deferred : result.outcome === 'retry' ? to : []
      hasFailed ||= deferred.length > 0
      if (result.outcome === 'refused' && entries.length > 1) this.drainSize = Math.ceil(entries.length / 2)
      else if (result.outcome === 'refused') this.giveUp(entries, to)
      else this.release(entries, (recipient) => to.includes(recipient) && !deferred.includes(recipient))
    }
    if (hasFailed) this.notBefore = performance.now() + RETRY_INTERVAL_MS
    this.giveUp(this.entries.filter(({ since }) => toSettledTime(Date.now()) - since > MAX_AGE_MS))
  }

  takeSettled(): SettledNotification[] {
    return this.settled.splice(0)
  }

  serialize(): string {
    return this.entries.length === 0 ? '' : JSON.stringify(this.entries)
  }

  private async sendBatch(batch: readonly Notification[], signal: AbortSignal): Promise<DeliveryResult> {
    const waiting = this.listWaitingRecipients()
    const to = this.sender.recipients.filter((recipient) => !waiting.includes(recipient))
    if (to.length === 0) return { outcome: 'retry', problem: this.problem! }
    const result = await this.sender.deliver(batch, to, signal)
    if (result.outcome === 'retry' || (result.outcome === 'refused' && batch.length > 1)) return result
    const deferred = result.outcome === 'accepted' ? result.deferred : []
    if (deferred.length > 0) this.lastProblem = result.problem
    if (deferred.length > 0 && waiting.length === 0) this.notBefore = performance.now() + RETRY_INTERVAL_MS
    this.defer(batch, [...waiting, ...deferred])
    return result
  }

  private defer(batch: readonly Notification[], recipients: readonly string[]): void {
    if (recipients.length === 0) return
    // A batch is sent again if its cursor could not be saved.
    const known = new Set(this.entries.map(({ notification }) => notification.event.id))
    for (const notification of batch)
      if (!known.has(notification.event.id))
        this.entries.push({ notification, since: Date.now(), recipients })
    this.giveUp(this.entries.slice(0, -MAX_ENTRIES))
  }

  /** Records the entries as refused for these recipients, or for all that wait for them. */
  private giveUp(entries: readonly DeferredEntry[], to?: readonly string[]): void {
    for (const { notification, recipients } of entries) {
      const problem = `not delivered to ${(to ?? recipients).join(', ')}: ${this.lastProblem ?? 'deferred'}`
      this.settled.push({ notification, problem })
    }
    this.release(entries, (recipient) => to?.includes(recipient) ?? true)
  }

  private release(entries: readonly DeferredEntry[], isDone: (recipient: string) => boolean): void {
    for (const entry of entries) entry.recipients = entry.recipients.filter((recipient) => !isDone(recipient))
    this.entries = this.entries.filter(({ recipients }) => recipients.length > 0)
  }

  private listWaitingRecipients(): string[] {
    return [...new Set(this.entries.flatMap(({ recipients }) => recipients))]
  }
}
