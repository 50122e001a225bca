import { editDistance } from '../../base/text/parse/edit-distance.ts'
import { LOGIN_TYPES } from '../../settings/devices/login-types.ts'
import { CHANNEL_TYPES } from './object-forms.ts'

const SECRET_KEYWORD_PATTERN = /^(community|snmp-?v?[123]c?)(=|$)/i

/** True for a site command with an API token, which belongs on standard input. */
export const hasSiteToken = (words: readonly string[]): boolean =>
  words.some((word) => /^sit(es?)?$/.test(word)) && words.some((word) => /netq_[\w-]{20}/.test(word))

const normalizeWords = (words: readonly string[]): string[] =>
  words.map((word) => word.toLowerCase().replace(/^(set|create)$/, 'add'))

const isLike = (word: string, keyword: string): boolean =>
  (word !== '' && keyword.startsWith(word)) || editDistance(word.slice(0, 20), keyword) <= keyword.length / 3

const isLikeAny = (word: string, keywords: readonly string[]): boolean =>
  keywords.some((keyword) => isLike(word, keyword))

const CHANNEL_NOUNS = ['channels', 'integrations']
const CHANNEL_LEADING_WORDS = ['config', 'ts', 'add', 'notifier', 'notification']
/** A URL with more than a host, or one of netq's tokens. */
const SECRET_VALUE_PATTERN = /https?:\/\/[^/]*(@|\/.)|(netq|enrol)_[\w-]{20}/

/** Returns true if the words may add a channel, and go on after its type. */
export function mayContainChannelSecret(typed: readonly string[]): boolean {
  const words = normalizeWords(typed)
  const isType = (word: string) => word.length > 1 && isLikeAny(word, CHANNEL_TYPES)
  if (isLike(words[0] ?? '', 'setup') && words.slice(1, -1).some(isType)) return true
  const start = words.findIndex((word) => !isLikeAny(word, CHANNEL_LEADING_WORDS))
  const [first = '', ...rest] = start < 0 ? [] : words.slice(start)
  if (isType(first)) return start > 0 && rest.length > 0
  return first.length > 3 && isLikeAny(first, CHANNEL_NOUNS) && rest.length > 1
}

/**
 * Returns true if a command line may hold a secret, so that no message may quote it. The line need not be
 * valid: in a mistyped one, any word can be the secret.
 */
export function mayContainSecret(words: readonly string[]): boolean {
  return (
    words.some((word) => SECRET_VALUE_PATTERN.test(word)) ||
    mayContainChannelSecret(words) ||
    mayContainCredential(words)
  )
}

/** Returns true if the words may add a credential, or give a device its secret. */
export function mayContainCredential(words: readonly string[]): boolean {
  const lowercased = normalizeWords(words)
  // The keyword comes second, or fourth after `config ts`.
  const noun = lowercased.findIndex(
    (word, i) => isLike(word, 'credentials') && isLike(lowercased[i - 1] ?? '', 'add'),
  )
  if (noun >= 0 && lowercased.length > noun + 2) return true
  // Commands for other things have the keyword `password` too.
  const isAboutDevices = lowercased.some((word) => isLike(word, 'credentials') || isLike(word, 'devices'))
  const isLoginKeyword = (word: string) =>
    SECRET_KEYWORD_PATTERN.test(word) || (Object.hasOwn(LOGIN_TYPES, word) && isAboutDevices)
  return (
    lowercased.some((word) => word === 'add' || isLike(word, 'credentials')) &&
    lowercased.some(isLoginKeyword)
  )
}
