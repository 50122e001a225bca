import type { FailureKind } from './score/outcome.ts'

/** The ways in which netq is still wrong. The list may only shrink; see README.md. */
export const KNOWN_FAILURES: ReadonlySet<FailureKind> = new Set([
  'missed-check',
  'missed-alert',
  'missed-outage',
  'missed-partial-loss',
  'missed-victim',
  'false-check',
  'false-page',
  'false-outage',
  'gate-passes-loss',
  'gate-unknown',
  'gate-blocks-harmless',
  'trace-unknown',
  'impact-missed-cut',
  'impact-wrong-cut',
  'impact-unknown',
])
