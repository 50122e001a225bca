/** Translates the commands that NVIDIA documents for NetQ, where netq's own have other keywords. */

import { isAbbreviation } from '../../protocol/grammar/match.ts'

const SPELLINGS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    // NetQ 1
    'config ts add notifier slack': 'add channel slack',
    'config ts add notifier pagerduty': 'add channel pagerduty',
    'config ts add notifier filter': 'add filter',
    'config ts add notifier loglevel': 'add notifier loglevel',
    'config ts del notifier slack': 'del notifier slack',
    'config ts del notifier pagerduty': 'del notifier pagerduty',
    'config ts del notifier filter': 'del filter',
    'config ts del notifier loglevel': 'del notifier loglevel',
    'config ts show notifier': 'show channels',
    // NetQ 2 and later
    'config add agent server': 'config add server',
    'config add cli server': 'config add server',
    'config del agent server': 'config del server',
    'add notification channel': 'add channel',
    'add notification filter': 'add filter',
    'add notification rule': 'add filter',
    'del notification channel': 'del channel',
    'del notification filter': 'del filter',
    'show notification channel': 'show channels',
    'show notification filter': 'show channels',
    'show notification rule': 'show channels',
  }),
)

/** Returns the words in netq's spelling, or undefined if they do not start with one of NetQ's. */
export function findNvidiaReading(words: readonly string[]): string[] | undefined {
  for (const [spelling, meant] of SPELLINGS) {
    const keywords = spelling.split(' ')
    // A single letter may as well start one of netq's own keywords.
    const isTyped = (keyword: string, typed = '') => typed.length > 1 && isAbbreviation(typed, keyword)
    if (!keywords.every((keyword, index) => isTyped(keyword, words[index]))) continue
    const rest = words
      .slice(keywords.length)
      .map((word) => (word === 'integration-key' ? `api-${word}` : word))
    return [...meant.split(' '), ...rest]
  }
  return undefined
}
