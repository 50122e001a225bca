import {
  describeUnexpectedError,
  errorMessage,
  isProgrammingError,
  type Logger,
} from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { callRoute } from '../http/client/call-route.ts'
import type { ValidationResult } from '../protocol/alerts/validation-result.ts'
import { VALIDATION_KEY_PREFIX } from '../protocol/events/system-events.ts'
import { runQueryRoute } from '../protocol/query/routes.ts'
import type { StoreHealth } from '../protocol/read-model.ts'
import {
  isValidationDue,
  raisesNoEvents,
  type ScheduledValidation,
  withBuiltinValidations,
} from '../settings/validations/schema.ts'
import { formatValidationResultField } from '../store/settings/read.ts'
import { CLUSTER_PSEUDO_HOST } from './status-change-observer.ts'
import type { NotifierStore, ObservedStatusRow } from './store/notifier-store.ts'
import { toValidationQuery, type ValidationOutcome } from './validation-queries.ts'

/** A check that is due, but must wait for the agents, is tried again after this time. */
const RETRY_INTERVAL_MS = 5000
/** netqd aborts a check after 30 s, and other checks may be queued ahead of it. */
const CHECK_TIMEOUT_MS = 120_000
/**
 * Agents may still be reconnecting for this long after the store becomes writable. Meanwhile, unknown results
 * are retried and built-in validations wait.
 */
const SETTLE_TIME_MS = 60_000

export interface CheckSchedulerStores {
  /** Resolves to the master's store, or to undefined unless this server evaluates the alerts. */
  openIfOnDuty(): Promise<NotifierStore | undefined>
  readHealth(): Promise<StoreHealth>
}

/**
 * Runs the scheduled checks. Results are stored as observations, so they reach the change log, the
 * notifications, history and the replicas.
 */
export class CheckScheduler {
  private readonly paths: InstallPaths
  private readonly stores: CheckSchedulerStores
  private readonly log: Logger

  constructor(paths: InstallPaths, stores: CheckSchedulerStores, log: Logger) {
    this.paths = paths
    this.stores = stores
    this.log = log
  }

  /** Runs the due checks one at a time and returns the delay until the next poll, in milliseconds. */
  async runDueChecks(): Promise<number> {
    const store = await this.stores.openIfOnDuty()
    if (!store) return Infinity
    const startedAt = Date.now()
    const validations = withBuiltinValidations(await store.validations())
    const results = parseResults(await store.readObservations())
    const deleted = [...results.keys()].filter((name) =>
      validations.every((validation) => validation.name !== name),
    )
    await store.writeObservations(deleted.map((name) => toObservation(name, undefined)))
    const { writableSince, markerTime } = await this.stores.readHealth()
    let isWaiting = false
    for (const validation of validations) {
      const last = results.get(validation.name)
      // Built-in validations do not run immediately, because a starting server is busy.
      const since = last?.at ?? (validation.created === 0 ? writableSince : undefined)
      const now = Date.now()
      // `writableSince` is 0 until a newly promoted master has set it. A step of the clock resets it, but
      // only with the next heartbeat.
      const isSettled = writableSince > 0 && markerTime - writableSince > SETTLE_TIME_MS
      if (!isValidationDue(validation, since, now)) continue
      const outcome = validation.created === 0 && !isSettled ? undefined : await this.runCheck(validation)
      if (!outcome || (outcome.verdict === 'unknown' && !isSettled)) {
        isWaiting = true
        continue
      }
      const result = toValidationResult(validation, outcome, last, now)
      // A check can take long enough for another server to take over, and to run it too.
      const current = await this.stores.openIfOnDuty()
      if (!current) break
      await current.writeObservations([toObservation(validation.name, result)])
    }
    const nextSlots = validations.map(
      ({ created, every }) => startedAt + every - ((startedAt - created) % every),
    )
    return Math.max(
      0,
      Math.min(Math.min(...nextSlots) - Date.now(), isWaiting ? RETRY_INTERVAL_MS : Infinity),
    )
  }

  /** Runs a check through netqd. A failed request gives an unknown result with the error as its reason. */
  private async runCheck(validation: ScheduledValidation): Promise<ValidationOutcome> {
    const { check } = validation
    const { query, schema } = toValidationQuery(validation)
    try {
      return await callRoute(this.paths.netqdSocket, runQueryRoute, query, CHECK_TIMEOUT_MS, { schema })
    } catch (error) {
      const isBug = isProgrammingError(error)
      if (isBug)
        this.log.error(`internal error while running check ${check}: ${describeUnexpectedError(error)}`)
      const what = isBug ? 'internal error; see the netq-notifier log for details' : errorMessage(error)
      return { verdict: 'unknown', judged: 0, failed: 0, unknown: 0, what }
    }
  }
}

function parseResults(observed: Readonly<Record<string, string>>): Map<string, ValidationResult> {
  const prefix = formatValidationResultField('')
  const entries = Object.entries(observed).filter(([field]) => field.startsWith(prefix))
  return new Map(entries.map(([field, text]) => [field.slice(prefix.length), JSON.parse(text)]))
}

function toValidationResult(
  validation: ScheduledValidation,
  outcome: ValidationOutcome,
  last: ValidationResult | undefined,
  at: number,
): ValidationResult {
  const since =
    outcome.verdict === 'passed'
      ? undefined
      : (last?.since ?? (outcome.verdict === 'failed' ? at : undefined))
  return {
    check: validation.check,
    every: validation.every,
    at,
    ...outcome,
    ...(since === undefined ? {} : { since: Math.min(since, at) }),
    ...(raisesNoEvents(validation) ? { quiet: true } : {}),
  }
}

const toObservation = (name: string, row: ValidationResult | undefined): ObservedStatusRow => ({
  table: 'cluster',
  host: CLUSTER_PSEUDO_HOST,
  key: `${VALIDATION_KEY_PREFIX}${name}`,
  row,
})
