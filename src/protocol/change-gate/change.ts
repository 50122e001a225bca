import { countFindings, type GateReport } from './report.ts'

/** It is also a snapshot: its name stands for `time` in any time argument. */
export interface PlannedChange {
  readonly name: string
  readonly created: number
  readonly by: string
  /** Its start, in epoch milliseconds by the master's clock. */
  readonly time: number
  /** Comma-separated hostnames, wildcards or label selectors. */
  readonly nodes?: string | undefined
  readonly hasSilence: boolean
  readonly comment?: string | undefined
  readonly expect: readonly string[]
  /** Those of `expect` that were given with the right to accept. The others count only for the report. */
  readonly acceptable?: readonly string[] | undefined
  readonly ignore: readonly string[]
  /** Absent while the change is open. */
  readonly report?: GateReport | undefined
}

/** A change that is open for longer is taken to be abandoned. */
export const ABANDONED_AFTER_MS = 86_400_000

export function toChangeSummaryJson({ name, nodes, time, by, comment, report }: PlannedChange) {
  return {
    name,
    state: report?.verdict ?? ('open' as const),
    nodes: nodes ?? null,
    began: time / 1000,
    ended: report ? report.time / 1000 : null,
    by,
    comment: comment ?? null,
  }
}

export function toChangeJson(change: PlannedChange) {
  const { sections = [], findings = [], unmatched = [] } = change.report ?? {}
  const total = sections.reduce((sum, section) => sum + countFindings(section), 0)
  return {
    ...toChangeSummaryJson(change),
    expect: change.expect,
    ignore: change.ignore,
    unmatched,
    sections,
    findings,
    truncatedResult: findings.length < total,
  }
}

export type ChangeSummaryJson = ReturnType<typeof toChangeSummaryJson>
export type ChangeJson = ReturnType<typeof toChangeJson>
