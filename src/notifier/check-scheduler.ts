import { z } from 'zod'
import { VALIDATION_KEY_PREFIX } from '../model/events/validation-events.ts'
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
import type { NotifierConnections } from './store/connection.ts'
import type { Observation } from './store/store.ts'

/** How often it looks whether one is due, in milliseconds. */
const LOOK_MS = 2000
/** netqd gives a check up after 30 s, and others may be before it; milliseconds. */
const ANSWER_MS = 120_000
/**
 * So long after the servers could take data again, agents may not have been heard yet, in milliseconds: what
 * cannot be judged then is judged again, and what nobody asked for waits.
 */
const SETTLED_MS = 60_000

const found = z.array(z.looseObject({ hostname: z.string(), reason: z.string(), test: z.string() }))

/** What of a check's answer counts here. */
const answerSchema = z.object({
  verdict: z.enum(['passed', 'failed', 'unknown']),
  failedNodes: found,
  unknownNodes: found,
  judged: z.number(),
})

type Made = Pick<ValidationResult, 'verdict' | 'judged' | 'failed' | 'unknown' | 'what'>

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
    if (!(await store.isMaster())) return LOOK_MS
    const all = withBuiltinValidations(await store.validations())
    const results = resultsIn(await store.readObservations())
    const gone = [...results.keys()].filter((name) => all.every((one) => one.name !== name))
    await store.writeObservations(gone.map((name) => observationOf(name, undefined)))
    const { writableSince } = await this.local.reader().health()
    for (const one of all) {
      const last = results.get(one.name)
      // Of those that nobody asked for none is made at once: a server that starts has other things to do.
      const since = last?.at ?? (one.created === 0 ? writableSince : undefined)
      const now = Date.now()
      // 0: a server that has just been made the master has not said yet since when it takes data.
      const isSettled = writableSince > 0 && now - writableSince > SETTLED_MS
      if (!isValidationDue(one, since, now) || (one.created === 0 && !isSettled)) continue
      const made = await this.made(one)
      if (made.verdict === 'unknown' && !isSettled) continue
      await store.writeObservations([observationOf(one.name, resultOf(one, made, last, now))])
    }
    return LOOK_MS
  }

  /** What netqd answers; if it does not, nothing is known, and why. */
  private async made({ check, args }: Validation): Promise<Made> {
    const question = { question: `check-${check}`, args: { ...args, json: true } }
    try {
      const as = answerSchema
      const answer = await callDaemon(this.paths.netqdSocket, '/v1/show', question, ANSWER_MS, { schema: as })
      const { verdict, failedNodes, unknownNodes, judged } = answer
      const [first] = [...failedNodes, ...unknownNodes]
      return {
        ...{ verdict, judged, failed: failedNodes.length, unknown: unknownNodes.length },
        ...(first ? { what: whatOf(first) } : {}),
      }
    } catch (error) {
      return { verdict: 'unknown', judged: 0, failed: 0, unknown: 0, what: errorMessage(error) }
    }
  }
}

function resultsIn(observed: Readonly<Record<string, string>>): Map<string, ValidationResult> {
  const beginning = formatValidationResultField('')
  const own = Object.entries(observed).filter(([field]) => field.startsWith(beginning))
  return new Map(
    own.map(([field, text]) => [field.slice(beginning.length), JSON.parse(text) as ValidationResult]),
  )
}

function resultOf(
  one: Validation,
  made: Made,
  last: ValidationResult | undefined,
  at: number,
): ValidationResult {
  const since =
    made.verdict === 'passed' ? undefined : (last?.since ?? (made.verdict === 'failed' ? at : undefined))
  return {
    ...{ check: one.check, every: one.every, at },
    ...made,
    ...(since === undefined ? {} : { since }),
    ...(isQuietValidation(one) ? { quiet: true } : {}),
  }
}

const observationOf = (name: string, row: ValidationResult | undefined): Observation => ({
  ...{ table: 'cluster', host: CLUSTER_PSEUDO_HOST, key: `${VALIDATION_KEY_PREFIX}${name}`, row },
})

/** `leaf01 default swp51: not established`: the columns of a check stand between the host and the reason. */
function whatOf({ hostname, reason, ...more }: z.infer<typeof found>[number]): string {
  const about = Object.entries(more).filter(([key, value]) => key !== 'test' && typeof value === 'string')
  return `${[hostname, ...about.map(([, value]) => value)].join(' ')}: ${reason}`
}
