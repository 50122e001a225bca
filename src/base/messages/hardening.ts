/** What setup, in the CLI and in the console, needs to know about `netq config ts harden`. */

/** Codes of the findings of `show security`. */
export const FIXED_BY_HARDEN: readonly string[] = [
  'open-read-access',
  'open-enrollment',
  'open-store-access',
  'clear-text-permitted',
]

interface DryRunStep {
  readonly code: string
  readonly facts?: Readonly<Record<string, unknown>>
}

/** Any other step names a lockout or a reason that one cannot be ruled out, as may one of a later release. */
const HARMLESS_STEP_CODES: readonly string[] = [
  'harden-plan',
  'enrollment-lockout',
  'no-lockouts-found',
  'readers-observed-since',
  'hosts-without-login',
  'harden-dry-run',
]

/** Returns true if this step of `netq config ts harden dry-run` is a reason not to harden by default. */
export function mayLockOut({ code, facts }: DryRunStep): boolean {
  return !HARMLESS_STEP_CODES.includes(code) || facts?.truncated === true
}
