/** Keeps the pieces of a mistyped secret out of the messages about a file. */

import type { Document, Pair, YAMLMap } from 'yaml'
import { editDistance } from '../../text/parse/edit-distance.ts'
import { yaml } from './library.ts'

const SECRET_KEY_PATTERN = /pass|secret|community|token|[ _-]key|enable|webhook|url|proxy/i
const MAX_TYPO_EDITS = 2

const getKeyText = ({ key }: Pair): string => String(yaml.isScalar(key) ? (key.source ?? key.value) : key)

/**
 * Returns true if an unknown key may be a secret or a piece of one: the rest of `{password: ab,cd}`, or all
 * of `{password:abcd}`. A misspelling of a valid key is neither.
 */
export function mayBeSecret(
  mapping: YAMLMap | undefined,
  key: string,
  validKeys: readonly string[],
): boolean {
  const isMisspelling = (valid: string) =>
    editDistance(key.slice(0, 2 * valid.length), valid) <= Math.min(MAX_TYPO_EDITS, valid.length / 3)
  if (validKeys.some(isMisspelling)) return false
  if (SECRET_KEY_PATTERN.test(key) && !/^[\w-]+$/.test(key)) return true
  const index = mapping?.items.findIndex((pair) => getKeyText(pair) === key) ?? -1
  // Without an index, the key comes from an alias. Without a value, it has no colon.
  if (!mapping?.items[index]?.value) return validKeys.some((valid) => SECRET_KEY_PATTERN.test(valid))
  const isUnquotedSecret = (pair: Pair) =>
    SECRET_KEY_PATTERN.test(getKeyText(pair)) && yaml.isScalar(pair.value) && pair.value.type === 'PLAIN'
  return mapping.flow === true && mapping.items.slice(0, index).some(isUnquotedSecret)
}

/** Returns false for an alias that resembles no anchor, and so may be a password that starts with a star. */
export function isMisspelledAnchor(document: Document, name: string): boolean {
  const anchors: string[] = []
  yaml.visit(document, {
    Value(_, { anchor }) {
      if (anchor) anchors.push(anchor)
    },
  })
  return anchors.some(
    (anchor) => editDistance(name.slice(0, anchor.length + MAX_TYPO_EDITS + 1), anchor) <= MAX_TYPO_EDITS,
  )
}

/** Removes the input that some messages of the YAML library repeat. */
export const omitQuotedInput = (message: string): string =>
  message
    .replace(/(?<=^Invalid escape sequence) .*/s, '')
    .replace(/(?<=characters|tag|token|stream|document|found): .*/s, '')
    .replace(/: ".*/s, '')
    .replace(/(?<=^Plain value cannot start with) .*/s, ' this character')
