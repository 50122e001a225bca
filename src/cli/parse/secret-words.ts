import { LOGIN_TYPES } from '../../contracts/devices/login-types.ts'
import { editDistance } from '../../text/parse/edit-distance.ts'

const SECRET_KEYWORD_PATTERN = /^(community|snmp-?v?[123]c?)(=|$)/i

/** True for a site command with an API token, which belongs on standard input. */
export const hasSiteToken = (words: readonly string[]): boolean =>
  words.some((word) => /^sit(es?)?$/.test(word)) && words.some((word) => /netq_[\w-]{20}/.test(word))

/**
 * Returns true if a command line may hold a device's secret, so that no message may quote it. The line need
 * not be valid: in a mistyped one, any word can be the secret.
 */
export function mayContainSecret(words: readonly string[]): boolean {
  const lowercased = words.map((word) => word.toLowerCase().replace(/^(set|create)$/, 'add'))
  if (hasSiteToken(words)) return true
  const isLike = (word: string, keyword: string) =>
    (word !== '' && keyword.startsWith(word)) ||
    editDistance(word.slice(0, 20), keyword) <= keyword.length / 3
  // The keyword comes second, or fourth after `config ts`.
  const noun = lowercased.findIndex(
    (word, i) => isLike(word, 'credentials') && isLike(lowercased[i - 1] ?? '', 'add'),
  )
  if (noun >= 0 && words.length > noun + 2) return true
  // Commands for other things have the keyword `password` too.
  const isAboutDevices = lowercased.some((word) => isLike(word, 'credentials') || isLike(word, 'devices'))
  const isLoginKeyword = (word: string) =>
    SECRET_KEYWORD_PATTERN.test(word) || (Object.hasOwn(LOGIN_TYPES, word) && isAboutDevices)
  return (
    lowercased.some((word) => word === 'add' || isLike(word, 'credentials')) &&
    lowercased.some(isLoginKeyword)
  )
}
