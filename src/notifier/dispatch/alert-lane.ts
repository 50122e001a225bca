import type { StoredAlert } from '../../protocol/alerts/alert.ts'
import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import type { DeliveryOutcome } from '../duties/delivery-duty.ts'
import { AlertRowReader } from '../store/alert-rows.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { withIncidentEnds } from './alert-incidents.ts'
import { AlertLedger, type SkippedEvent, type StoredLedger } from './alert-ledger.ts'
import { AlertEvents, type AlertMessage, listAlertMessages } from './alert-messages.ts'
import { AlertRound } from './alert-round.ts'
import { HELD_RECHECK_MS } from './backlog-records.ts'
import { Backoff, findOldestTrouble, type Trouble } from './backoff.ts'
import { buildLedgerFromCursor } from './ledger-migration.ts'
import type { ReceiverSender } from './receiver-sender.ts'

/** Tells one receiver what its ledger lacks of the alerts' rows. */
export class AlertLane {
  /** The rows at the last review in this term of the duty. */
  rows: readonly StoredAlert[] | undefined
  /** What the latest step has shown about the path to the receiver. */
  outcome: DeliveryOutcome | undefined
  /** The failure of the message that has waited longest, on whichever server. */
  trouble: Trouble | undefined
  /** Likewise for a deferred recipient, which says nothing about the path to the mail server. */
  deferral: Trouble | undefined
  private readonly sender: ReceiverSender
  private readonly rowReader: AlertRowReader
  private readonly backoff: Backoff
  private readonly deferredBackoff: Backoff
  private ledger: AlertLedger | undefined
  private savedLedger = ''
  private messages: readonly AlertMessage[] = []
  /** The keys at which attempts have failed, the latest last. The next round begins with the others. */
  private suspects = new Set<string>()

  constructor(sender: ReceiverSender) {
    this.sender = sender
    this.rowReader = sender.deps.alertRows ?? new AlertRowReader()
    this.backoff = new Backoff(sender)
    this.deferredBackoff = new Backoff(sender)
  }

  get isBackingOff(): boolean {
    return !this.backoff.isOver
  }

  get hasDueWork(): boolean {
    return this.listStages().some((stage) => stage.length > 0)
  }

  /** True if the receiver has yet to get the latest page of this alert. */
  isUnsent(id: string): boolean {
    return this.messages.some(({ key, kind }) => key === id && kind === 'page')
  }

  getDelayMs(): number {
    if (this.messages.length === 0) return Infinity
    if (this.hasDueWork) return 0
    return Math.min(HELD_RECHECK_MS, this.backoff.remainingMs || Infinity)
  }

  skipBackoff(): void {
    this.backoff.skip()
  }

  forgetFailures(): void {
    this.backoff.reset()
    this.trouble = undefined
    this.deferral = undefined
  }

  unload(): void {
    this.ledger = undefined
    this.rows = undefined
    this.messages = []
  }

  /** Compares the ledger with the rows, and stores what is due. It sends nothing. */
  async review(store: NotifierStore): Promise<void> {
    this.ledger ??= await this.load(store)
    const rows = await this.rowReader.read(store)
    if (rows === this.rows) return
    const skipped = this.ledger.follow(rows, Date.now())
    this.rows = rows
    this.updateMessages()
    await this.save(
      store,
      skipped.map((event) => this.toRecord(event)),
    )
  }

  /** Sends what the last review has found. */
  async send(store: NotifierStore, signal: AbortSignal): Promise<void> {
    const { sender, backoff, deferredBackoff } = this
    const ledger = this.ledger!
    const stages = this.listStages()
    if (stages.every((stage) => stage.length === 0)) return
    const isRetry = backoff.isOver
    await store.confirmTerm(sender.deps.integration)
    await sender.deps.flushStore()
    const save = (records: readonly DeliveryRecord[]) => this.save(store, records)
    const round = new AlertRound({ sender, ledger, signal, tries: backoff.failures + 1, save })
    await round.run(stages)
    this.suspects = new Set([...this.suspects.difference(new Set(round.failedKeys)), ...round.failedKeys])
    const { startedAt, hasProgress, deferredProblem } = round
    // The receiver works again. What is left only waits for its turn, as it does under a rate limit.
    if (isRetry && round.hasRecovered && round.problem === undefined)
      for (const { key, recipient } of this.messages) if (!recipient) ledger.failures.delete(key)
    this.updateMessages(hasProgress)
    await save([])
    if (deferredProblem !== undefined && deferredBackoff.isOver)
      deferredBackoff.recordFailure(deferredProblem, startedAt)
    // A failure that a later attempt of the round has made up for does not count.
    const problem = this.trouble && round.problem
    if (problem === undefined) {
      if (hasProgress && !this.trouble) this.outcome = { kind: 'delivered' }
      return
    }
    // New alerts that fail must not put off the next attempt of the others.
    if (isRetry) backoff.recordFailure(problem, startedAt, hasProgress)
    this.outcome = { kind: 'failed', problem, hasProgress }
  }

  /** Lists what may be sent now: the new messages, then those that have failed, then the missed alerts. */
  private listStages(): AlertMessage[][] {
    const { ledger, sender } = this
    if (!ledger || sender.isWaiting) return []
    const ranks = new Map([...this.suspects].map((key, index) => [key, index]))
    const getRank = ({ key }: AlertMessage) => ranks.get(key) ?? -1
    const isDue = ({ recipient }: AlertMessage) => (recipient ? this.deferredBackoff : this.backoff).isOver
    const isNew = ({ key, recipient, notification }: AlertMessage) =>
      !recipient && ledger.failures.get(key)?.id !== notification.event.id
    const open = this.messages.filter(({ kind }) => kind !== 'missed')
    const missed = this.messages.filter(({ kind }) => kind === 'missed')
    const toRetries = (messages: AlertMessage[]) =>
      messages.filter(isDue).sort((a, b) => getRank(a) - getRank(b))
    const fresh = open.filter(isNew)
    const failed = toRetries(open.filter((message) => !isNew(message)))
    const resolveCount = sender.deps.channel.incidents?.countDueResolves() ?? Infinity
    const resolves = [...failed, ...fresh, ...toRetries(missed)].filter(
      (one) => one.notification.event.recovers,
    )
    const paced = new Set(resolves.slice(resolveCount))
    return [fresh, failed, toRetries(missed)].map((stage) => stage.filter((message) => !paced.has(message)))
  }

  private updateMessages(hasProgress = false): void {
    const { deps } = this.sender
    const ledger = this.ledger!
    const { incidents } = deps.channel
    ledger.closeFinished()
    const messages = listAlertMessages(ledger, this.rows!, deps)
    this.messages = incidents ? withIncidentEnds(ledger, messages, incidents) : messages
    const keys = new Set(this.messages.map(({ key }) => key))
    for (const key of ledger.failures.keys()) if (!keys.has(key)) ledger.failures.delete(key)
    this.suspects = this.suspects.intersection(keys)
    const findTrouble = (isDeferred: boolean) => {
      const waiting = this.messages.filter(({ recipient }) => (recipient !== undefined) === isDeferred)
      const oldest = findOldestTrouble(waiting.map(({ key }) => ledger.failures.get(key)))
      return oldest && { problem: oldest.problem, since: oldest.since }
    }
    this.trouble = findTrouble(false)
    this.deferral = findTrouble(true)
    if (!this.deferral) this.deferredBackoff.reset()
    if (this.trouble) return
    if (hasProgress) this.backoff.recordSuccess()
    else this.backoff.reset()
  }

  private async load(store: NotifierStore): Promise<AlertLedger> {
    const { integration, channel } = this.sender.deps
    this.savedLedger = await store.readLedger(integration)
    const stored = JSON.parse(this.savedLedger || '{}') as StoredLedger
    if (stored.followsCursor) return buildLedgerFromCursor(store, this.sender.deps)
    const ledger = new AlertLedger(integration, stored)
    // A new receiver gets the open alerts, and none that has ended.
    if (this.savedLedger === '')
      for (const { id, state } of await this.rowReader.read(store)) if (state === 'resolved') ledger.close(id)
    for (const { deferred = {} } of ledger.entries.values())
      for (const name of Object.keys(deferred)) if (!channel.recipients?.includes(name)) delete deferred[name]
    return ledger
  }

  private async save(store: NotifierStore, records: readonly DeliveryRecord[]): Promise<void> {
    const text = this.ledger!.serialize()
    if (text === this.savedLedger && records.length === 0) return
    await store.saveLedger(this.sender.deps.integration, text, records)
    this.savedLedger = text
  }

  private toRecord({ entry, outcome, isResolution }: SkippedEvent): DeliveryRecord {
    const events = new AlertEvents(entry, entry.alert, this.sender.deps.integration)
    const notification = isResolution ? events.toResolution(entry.told) : events.toPage(entry.told)
    return this.sender.toRecord(notification, outcome, outcome === 'silenced' ? 1 : 0)
  }
}
