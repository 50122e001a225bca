/** FRR's spellings of OSPF's states and areas. */

import { formatIp } from '../../base/text/net/ip.ts'
import { toInteger, toText } from './values.ts'

/** The table's name for OSPFv2. */
export const OSPF_DAEMON = 'ospfd'
/** Vendors have `2Ways`, `twoway` and `exchStart`. The other states differ from FRR's only in case. */
const STATES: readonly (readonly [RegExp, string])[] = [
  [/^(2|two)/i, '2-Way'],
  [/start$/i, 'ExStart'],
]

export const toOspfState = (text: string): string =>
  STATES.find(([pattern]) => pattern.test(text))?.[1] ?? text[0]!.toUpperCase() + text.slice(1)

export function toOspfArea(value: unknown): string | null {
  const number = toInteger(value)
  return number === undefined
    ? (toText(value) ?? null)
    : formatIp({ version: 4, bits: BigInt(number), length: 32 })
}
