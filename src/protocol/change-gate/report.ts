import { EXIT_STATUS } from '../messages/exit-status.ts'

/** The parts of a report, in their order. The keys are values in JSON, and the titles name JUnit cases. */
export const SECTION_TITLES = {
  settling: 'Settling',
  failures: 'Check failures',
  redundancy: 'Lost redundancy',
  outages: 'Outages',
  config: 'Configuration edits',
  differences: 'Other differences',
  interruptions: 'Went down and came back',
  coverage: 'Missing data',
} as const
export type SectionName = keyof typeof SECTION_TITLES
export const SECTION_NAMES = Object.keys(SECTION_TITLES) as SectionName[]

export const GATE_VERDICTS = ['passed', 'failed', 'unknown'] as const
type GateVerdict = (typeof GATE_VERDICTS)[number]

/** Worst first. The last two do not affect the verdict. */
export const FINDING_STATUSES = ['failed', 'unknown', 'expected', 'noted'] as const
export type FindingStatus = (typeof FINDING_STATUSES)[number]

export interface GateFinding {
  readonly section: SectionName
  readonly status: FindingStatus
  /** The word with which a pattern selects it: a table, `check-<name>`, `outage` or `gap`. */
  readonly kind: string
  /** Empty if it is about no single node. */
  readonly hostname: string
  readonly what: string
  readonly detail: string
  /** Why it does not count, or empty. */
  readonly note: string
}

/** The counts include the findings that are not listed. */
export interface GateSection extends Readonly<Record<FindingStatus, number>> {
  readonly section: SectionName
  readonly verdict: GateVerdict
}

export interface GateReport {
  readonly verdict: GateVerdict
  /** The end of the period that it covers, in epoch milliseconds by the master's clock. */
  readonly time: number
  readonly sections: readonly GateSection[]
  readonly findings: readonly GateFinding[]
  /** The patterns of `expect` that matched nothing. */
  readonly unmatched: readonly string[]
}

export const countFindings = (section: GateSection): number =>
  FINDING_STATUSES.reduce((sum, status) => sum + section[status], 0)

export const toGateExitStatus = ({ state }: { readonly state: GateVerdict | 'open' }): number =>
  state === 'passed'
    ? EXIT_STATUS.success
    : state === 'failed'
      ? EXIT_STATUS.negative
      : EXIT_STATUS.indeterminate

/** Longer than the 15 s between the polls of an agent. */
export const DEFAULT_SETTLE_MS = 20_000
export const DEFAULT_END_TIMEOUT_MS = 300_000
