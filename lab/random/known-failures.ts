import type { FailureKind } from './score/outcome.ts'

/** The ways in which netq is still wrong. The list may only shrink; see README.md. */
export const KNOWN_FAILURES: ReadonlySet<FailureKind> = new Set([])
