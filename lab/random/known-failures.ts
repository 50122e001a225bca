import type { FailureKind } from './score/outcome.ts'

export const KNOWN_FAILURES: ReadonlySet<FailureKind> = new Set([])
