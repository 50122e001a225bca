/** Accessors for untrusted output. `to...` treats a wrong type as missing, and `require...` throws. */

import { isIP } from 'node:net'
import { normalizeIp } from '../../base/text/net/ip.ts'
import { parseTypedMac } from '../../base/text/net/typed-address.ts'
import { isJsonObject } from '../../base/text/parse/json.ts'

export type Fields = Readonly<Record<string, unknown>>

const MAX_TEXT_CHARS = 255

export const toObject = (value: unknown): Fields => (isJsonObject(value) ? value : {})

/** Follows a path of keys. */
export const getAt = (value: unknown, ...path: string[]): unknown =>
  path.reduce((parent, key) => toObject(parent)[key], value)

/** Some releases print one row without a list around it. */
export const toList = (value: unknown): readonly unknown[] =>
  Array.isArray(value) ? value : value == null ? [] : [value]

export const toEntries = (value: unknown): [string, unknown][] => Object.entries(toObject(value))

/** Returns undefined for an empty text too. */
export function toText(value: unknown): string | undefined {
  if (typeof value === 'number') return String(value)
  return typeof value === 'string'
    ? value.trim().slice(0, MAX_TEXT_CHARS).toWellFormed() || undefined
    : undefined
}

/** Accepts a number as text. */
export function toNumber(value: unknown): number | undefined {
  const number = typeof value === 'string' && /^\s*-?\d+(\.\d+)?\s*$/.test(value) ? Number(value) : value
  return Number.isFinite(number) ? (number as number) : undefined
}

export function toInteger(value: unknown): number | undefined {
  const number = toNumber(value)
  return Number.isSafeInteger(number) ? number : undefined
}

export function toBoolean(value: unknown): boolean | undefined {
  return value === true || value === 'true' ? true : value === false || value === 'false' ? false : undefined
}

/** Returns the canonical form, or undefined for the unspecified address too. */
export function toIp(value: unknown): string | undefined {
  const text = toText(value) ?? ''
  const address = isIP(text) === 0 ? undefined : normalizeIp(text)
  return address === '0.0.0.0' || address === '::' ? undefined : address
}

/** Returns the form with colons, or undefined for the zero address too. */
export function toMac(value: unknown): string | undefined {
  const address = parseTypedMac(toText(value) ?? '')
  return address === '00:00:00:00:00:00' ? undefined : address
}

/** Accepts the dotted notation: `1.10` is 65546. AS 0 is unknown. */
export function toAsn(value: unknown): number | undefined {
  const [, high = 0, low = 0] = /^(?:(\d{1,5})\.)?(\d{1,10})$/.exec(toText(value) ?? '') ?? []
  return Number(high) * 65_536 + Number(low) || undefined
}

export function requireValue<T>(value: T | null | undefined, name: string): T {
  if (value == null) throw new Error(`no ${name}`)
  return value
}

/** For the container of a table's entries, so that an unknown form is not taken for an empty table. */
export function requireObject(parent: unknown, key: string): Fields {
  const value = getAt(parent, key)
  return requireValue(isJsonObject(value) ? value : undefined, `"${key}"`)
}

/** Remembers the last result, because several tables of one poll parse the same output. */
export function memoizeLast<Input, Result>(parse: (input: Input) => Result): (input: Input) => Result {
  let last: { readonly input: Input; readonly result: Result } | undefined
  return (input) => {
    if (!last || last.input !== input) last = { input, result: parse(input) }
    return last.result
  }
}
