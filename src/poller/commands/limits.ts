import { formatSiUnits } from '../../base/text/format/units.ts'
import type { ShowCommand, Vendor } from '../../collect/vendors/vendor.ts'

export interface TransportLimits {
  /** A device that is silent for this long when it should answer immediately is unreachable. */
  readonly silenceMs: number
  readonly loginMs: number
  readonly maxAnswerBytes: number
  getTimeoutMs(command: ShowCommand): number
}

/** A slow command must leave time for the others within the limit of a poll. */
const COMMAND_TIMEOUTS_MS = { state: 15_000, tables: 40_000 } as const

export function createLimits({ commands }: Pick<Vendor, 'commands'>): TransportLimits {
  const frequent = Object.values(commands).flatMap(({ forms, scope }) => (scope === 'state' ? forms : []))
  return {
    silenceMs: 5000,
    // A device waits for each TACACS server that is down before it queries the next.
    loginMs: 20_000,
    maxAnswerBytes: 32_000_000,
    getTimeoutMs: (command) => COMMAND_TIMEOUTS_MS[frequent.includes(command) ? 'state' : 'tables'],
  }
}

export const describeSlowAnswer = (timeoutMs: number): string =>
  `the answer took more than ${timeoutMs / 1000} s`

export const describeLargeAnswer = (maxBytes: number): string =>
  `the answer exceeds ${formatSiUnits(maxBytes, 'B')}`
