import { z } from 'zod'
import { VALIDATION_KEY_PREFIX } from '../model/events/system-events.ts'
import {
  isQuietValidation,
  isValidationDue,
  type Validation,
  type ValidationResult,
  withBuiltinValidations,
} from '../model/settings/validation.ts'
import { errorMessage } from '../platform/log.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import type { Paths } from '../platform/paths.ts'
import { formatValidationResultField } from '../store/settings/validations.ts'
import { CLUSTER_PSEUDO_HOST } from './observer.ts'
import type { NotifierConnections, Observation } from './store/notifier-store.ts'

/** How often it looks whether one is due, in milliseconds. */
const POLL_INTERVAL_MS = 2000
/** netqd gives a check up after 30 s, and others may be before it; milliseconds. */
const CHECK_TIMEOUT_MS = 120_000
/**
 * So long after the servers could take data again, agents may not have been heard yet, in milliseconds: what
 * cannot be judged then is judged again, and what nobody asked for waits.
 */
const SETTLE_TIME_MS = 60_000

const findingsSchema = z.array(z.looseObject({ hostname: z.string(), reason: z.string(), test: z.string() }))

/** What of a check's answer counts here. */
const checkResponseSchema = z.object({
  verdict: z.enum(['passed', 'failed', 'unknown']),
  failedNodes: findingsSchema,
  unknownNodes: findingsSchema,
  judged: z.number(),
})

type CheckOutcome = Pick<ValidationResult, 'verdict' | 'judged' | 'failed' | 'unknown' | 'what'>

/**
 * Makes the scheduled checks, on the master. What comes of them is written down as what the servers observe
 * is: so it is in the log, which the notifier tells of, in the past, and in the copy of the next master.
 */
export class CheckScheduler {
  private readonly paths: Paths
  private readonly local: NotifierConnections

  constructor(paths: Paths, local: NotifierConnections) {
    this.paths = paths
    this.local = local
  }

  /** Makes those that are due, one after the other. @returns the milliseconds until the next look */
  async runDueChecks(): Promise<number> {
    const store = await this.local.store()
    if (!(await store.isMaster())) return POLL_INTERVAL_MS
    const validations = withBuiltinValidations(await store.validations())
    const results = parseResults(await store.readObservations())
    const deleted = [...results.keys()].filter((name) =>
      validations.every((validation) => validation.name !== name),
    )
    await store.writeObservations(deleted.map((name) => toObservation(name, undefined)))
    const { writableSince } = await this.local.reader().health()
    for (const validation of validations) {
      const last = results.get(validation.name)
      // Of those that nobody asked for none is made at once: a server that starts has other things to do.
      const since = last?.at ?? (validation.created === 0 ? writableSince : undefined)
      const now = Date.now()
      // 0: a server that has just been made the master has not said yet since when it takes data.
      const isSettled = writableSince > 0 && now - writableSince > SETTLE_TIME_MS
      if (!isValidationDue(validation, since, now) || (validation.created === 0 && !isSettled)) continue
      const outcome = await this.runCheck(validation)
      if (outcome.verdict === 'unknown' && !isSettled) continue
      await store.writeObservations([
        toObservation(validation.name, toValidationResult(validation, outcome, last, now)),
      ])
    }
    return POLL_INTERVAL_MS
  }

  /** What netqd answers; if it does not, nothing is known, and why. */
  private async runCheck({ check, args }: Validation): Promise<CheckOutcome> {
    const query = { question: `check-${check}`, args: { ...args, json: true } }
    try {
      const as = checkResponseSchema
      const response = await callDaemon(this.paths.netqdSocket, '/v1/show', query, CHECK_TIMEOUT_MS, {
        schema: as,
      })
      const { verdict, failedNodes, unknownNodes, judged } = response
      const [first] = [...failedNodes, ...unknownNodes]
      return {
        ...{ verdict, judged, failed: failedNodes.length, unknown: unknownNodes.length },
        ...(first ? { what: formatFinding(first) } : {}),
      }
    } catch (error) {
      return { verdict: 'unknown', judged: 0, failed: 0, unknown: 0, what: errorMessage(error) }
    }
  }
}

function parseResults(observed: Readonly<Record<string, string>>): Map<string, ValidationResult> {
  const prefix = formatValidationResultField('')
  const entries = Object.entries(observed).filter(([field]) => field.startsWith(prefix))
  return new Map(
    entries.map(([field, text]) => [field.slice(prefix.length), JSON.parse(text) as ValidationResult]),
  )
}

function toValidationResult(
  validation: Validation,
  outcome: CheckOutcome,
  last: ValidationResult | undefined,
  at: number,
): ValidationResult {
  const since =
    outcome.verdict === 'passed'
      ? undefined
      : (last?.since ?? (outcome.verdict === 'failed' ? at : undefined))
  return {
    ...{ check: validation.check, every: validation.every, at },
    ...outcome,
    ...(since === undefined ? {} : { since }),
    ...(isQuietValidation(validation) ? { quiet: true } : {}),
  }
}

const toObservation = (name: string, row: ValidationResult | undefined): Observation => ({
  ...{ table: 'cluster', host: CLUSTER_PSEUDO_HOST, key: `${VALIDATION_KEY_PREFIX}${name}`, row },
})

/** `leaf01 default swp51: not established`: the columns of a check stand between the host and the reason. */
function formatFinding({ hostname, reason, ...columns }: z.infer<typeof findingsSchema>[number]): string {
  const details = Object.entries(columns).filter(
    ([key, value]) => key !== 'test' && typeof value === 'string',
  )
  return `${[hostname, ...details.map(([, value]) => value)].join(' ')}: ${reason}`
}
