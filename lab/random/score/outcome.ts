import type { ChangeClass } from './packets.ts'

/** What netq is asked, and each way in which its answer can be wrong. Unknown is never right. */
export const FAILURE_KINDS = {
  'healthy checks': ['healthy-not-green'],
  'healthy alerts': ['healthy-page'],
  check: ['missed-check'],
  alert: ['missed-alert'],
  cause: ['missing-cause', 'wrong-cause'],
  'outage record': ['missed-outage'],
  victims: ['wrong-victim', 'missed-victim'],
  'gate on a loss': ['gate-passes-loss', 'gate-unknown'],
  'large or TCP only': ['missed-partial-loss'],
  'large packets only': ['missed-large-packets'],
  'only a flow': ['missed-flow'],
  'harmless checks': ['false-check'],
  'harmless alerts': ['false-page'],
  'harmless outage record': ['false-outage'],
  'harmless gate': ['gate-blocks-harmless'],
  trace: ['trace-delivers-lost', 'trace-drops-answered', 'trace-unknown'],
  impact: ['impact-wrong-safe', 'impact-wrong-cut', 'impact-missed-cut', 'impact-unknown'],
  repair: ['stuck-alert'],
} as const

export type Aspect = keyof typeof FAILURE_KINDS
export type FailureKind<A extends Aspect = Aspect> = (typeof FAILURE_KINDS)[A][number]

/** The detail of an unknown trace that no agent can answer, since it needs the filters of such a router. */
export const HIDDEN_ROUTER = 'router without an agent'

export interface Failure<A extends Aspect = Aspect> {
  readonly kind: FailureKind<A>
  /** Tells the failures of one kind apart, in words that are the same in a smaller network. */
  readonly detail: string
  readonly text: string
}

/** One answer of netq. */
export interface Outcome {
  readonly aspect: Aspect
  /** The number of changes that had been applied. */
  readonly step: number
  readonly failure: Failure | undefined
}

export interface TrialScore {
  readonly outcomes: readonly Outcome[]
  readonly changes: readonly {
    readonly class: ChangeClass
    readonly isLoss: boolean
    readonly isPaged: boolean
    readonly pages: readonly string[]
    /** True if it happens behind a router without an agent. */
    readonly isHidden: boolean
  }[]
}

export const formatSignature = ({ kind, detail }: Pick<Failure, 'kind' | 'detail'>): string =>
  detail ? `${kind}: ${detail}` : kind
