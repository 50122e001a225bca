import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import type { Notification, SendResult } from '../channel.ts'
import { describeDeferral } from '../channels/email-backlog.ts'
import { planIncidents, removeIncident } from './alert-incidents.ts'
import type { AlertLedger } from './alert-ledger.ts'
import { type AlertMessage, markTold } from './alert-messages.ts'
import { isTooOld } from './backoff.ts'
import { MAX_ROUND_MS, sendIsolatingFailures } from './isolation.ts'
import { summarizeMissedAlerts } from './missed-alerts.ts'
import { MAX_BATCH_SIZE, type ReceiverSender } from './receiver-sender.ts'

export interface AlertRoundDeps {
  readonly sender: ReceiverSender
  readonly ledger: AlertLedger
  readonly signal: AbortSignal
  /** The number of this attempt, for a message that has failed before. */
  readonly tries: number
  /** Saves the ledger if it has changed. Rejects if another server has taken over. */
  save(records: readonly DeliveryRecord[]): Promise<void>
}

/** One round of attempts to send the due messages of a ledger. It enters each result there. */
export class AlertRound {
  readonly startedAt = performance.now()
  /** True once the receiver has accepted something. */
  hasProgress = false
  /** True once it has accepted a message that had failed. */
  hasRecovered = false
  /** The last failure of a message that is still unsent, other than for a deferred recipient. */
  problem: string | undefined
  /** Likewise, for the deferred recipients. */
  deferredProblem: string | undefined
  /** The keys of the messages at which an attempt has failed, in order. */
  readonly failedKeys: string[] = []
  private readonly deps: AlertRoundDeps

  constructor(deps: AlertRoundDeps) {
    this.deps = deps
  }

  /** @param stages each is sent after the previous one, and in other requests */
  async run(stages: readonly (readonly AlertMessage[])[]): Promise<void> {
    const { sender, signal } = this.deps
    const mayContinue = () =>
      !signal.aborted && !sender.isWaiting && performance.now() - this.startedAt < MAX_ROUND_MS
    const getGroupKey = (message: AlertMessage) => {
      const action = sender.deps.channel.incidents && message.notification.event.recovers
      return JSON.stringify([action, message.recipient, this.listRecipients(message)])
    }
    for (const group of stages.flatMap((stage) => [...Map.groupBy(stage, getGroupKey).values()])) {
      if (!mayContinue()) return
      if (this.isSummarized(group[0]!)) await this.attempt(group)
      else
        await sendIsolatingFailures(group.slice(0, MAX_BATCH_SIZE), (part) => this.attempt(part), mayContinue)
    }
  }

  private isSummarized({ kind }: AlertMessage): boolean {
    return kind === 'missed' && this.deps.sender.deps.missedAlerts === 'summary'
  }

  /** A recipient that trails gets its own mail, so that it never has a resolution before the page. */
  private listRecipients({ recipient, entry }: AlertMessage): readonly string[] | undefined {
    if (recipient !== undefined) return [recipient]
    return this.deps.sender.deps.channel.recipients?.filter((name) => !entry.deferred?.[name])
  }

  private async attempt(messages: readonly AlertMessage[]): Promise<SendResult> {
    const { sender, ledger, signal, save } = this.deps
    const { channel, requireDuty } = sender.deps
    const first = messages[0]!
    const opensIncidents = channel.incidents && !first.notification.event.recovers
    const combinedIncident = opensIncidents ? planIncidents(ledger, messages, channel.incidents) : undefined
    if (opensIncidents) await save([])
    const isSummary = this.isSummarized(first)
    const own = messages.map((message) => this.toNotification(message))
    const notifications = isSummary ? [summarizeMissedAlerts(own, ledger.omittedCount)] : own
    const options = { recipients: this.listRecipients(first), combinedIncident }
    await requireDuty?.()
    const result = await sender.attempt(notifications, () => channel.send(notifications, signal, options))
    const accepted = isSummary ? result.accepted * messages.length : result.accepted
    const records = messages.slice(0, accepted).flatMap((message, index) => {
      const deferredTo = result.deferred?.get(notifications[isSummary ? 0 : index]!) ?? []
      return this.noteAccepted(message, deferredTo, result.partialProblem)
    })
    if (result.problem !== undefined && !signal.aborted) {
      const failed = messages.slice(accepted, result.refused && !isSummary ? accepted + 1 : undefined)
      this.failedKeys.push(failed[0]!.key)
      const problem = first.recipient ? describeDeferral([first.recipient], result.problem) : result.problem
      records.push(...failed.flatMap((message) => this.noteFailure(message, problem)))
    }
    await save(records)
    return { ...result, accepted }
  }

  private toNotification({ kind, notification, unsentPage }: AlertMessage): Notification {
    const { sender } = this.deps
    const isTogether = kind === 'missed' && sender.deps.missedAlerts === 'together'
    return {
      ...notification,
      event: sender.withLink(notification.event),
      ...(isTogether && { missedPage: sender.withLink(unsentPage!.event) }),
    }
  }

  private noteAccepted(
    message: AlertMessage,
    deferredTo: readonly string[],
    deferral = 'deferred',
  ): DeliveryRecord[] {
    const { sender, ledger } = this.deps
    const { key, kind, notification, unsentPage, recipient } = message
    const tries = ledger.failures.has(key) ? this.deps.tries : 1
    this.hasProgress = true
    this.hasRecovered ||= recipient === undefined && ledger.failures.has(key)
    this.settle(message, deferredTo)
    for (const name of deferredTo)
      this.noteFailure({ ...message, key: `${key} ${name}`, recipient: name }, deferral)
    if (kind === 'incident-end' || recipient !== undefined) return []
    if (kind === 'missed') ledger.omittedCount = 0
    const pageOutcome = kind === 'missed' && sender.deps.missedAlerts === 'together' ? 'sent' : 'missed'
    const records = unsentPage ? [sender.toRecord(unsentPage, pageOutcome, tries)] : []
    return [...records, sender.toRecord(notification, 'sent', tries)]
  }

  private noteFailure(message: AlertMessage, problem: string): DeliveryRecord[] {
    const { sender, ledger, tries } = this.deps
    const { key, notification, unsentPage, recipient } = message
    const since = ledger.failures.get(key)?.since ?? Date.now()
    if (isTooOld(since)) {
      this.settle(message)
      const lost = unsentPage ? [unsentPage, notification] : [notification]
      return lost.map((one) => sender.giveUp(one, tries, problem))
    }
    ledger.failures.set(key, { id: notification.event.id, problem, since })
    if (recipient === undefined) this.problem = problem
    else this.deferredProblem = problem
    return []
  }

  private settle(message: AlertMessage, deferredTo?: readonly string[]): void {
    const { sender, ledger } = this.deps
    const { incidents } = sender.deps.channel
    const { event } = message.notification
    ledger.failures.delete(message.key)
    if (message.kind !== 'incident-end') markTold(message, deferredTo)
    if (incidents && event.recovers) removeIncident(ledger, incidents.getName(event))
  }
}
