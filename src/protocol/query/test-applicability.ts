/** Tells a test that had nothing to judge from one that lacked data, for the CLI and the console. */

interface TestCounts {
  readonly judged: number
  readonly failed: number
  readonly unknown: number
}

/** The parts of a check's result that its JSON has too. */
interface CheckEvidence {
  readonly name: string
  readonly verdict: string
  readonly tests: readonly TestCounts[]
  readonly notes: readonly { readonly code: string }[]
}

/** The checks with `appliesToEveryPort`. Without LLDP their first test is empty, although there are links. */
export const LINK_CHECKS: readonly string[] = ['interfaces', 'mtu', 'topology', 'vlan']

/** Any other note may be about data that a test did not see. */
const HARMLESS_NOTE_CODES: readonly string[] = [
  ...['as-of', 'past-begins', 'not-asked', 'probes-off', 'unverified', 'accepted'],
  ...['suppressed', 'suppression-over'],
]

export const isEmptyTest = ({ judged, failed, unknown }: TestCounts): boolean =>
  judged + failed + unknown === 0

/** True if the result shows no sign of missing data, so that its empty tests are not applicable. */
export function showsNoGaps({ name, verdict, tests, notes }: CheckEvidence): boolean {
  return (
    // A check passes only beside unknown items that a healthy network can have, such as a host without lldpd.
    (verdict === 'passed' || (verdict === 'failed' && tests.every(({ unknown }) => unknown === 0))) &&
    notes.every(({ code }) => HARMLESS_NOTE_CODES.includes(code)) &&
    !(LINK_CHECKS.includes(name) && tests.slice(0, 1).some(isEmptyTest))
  )
}
