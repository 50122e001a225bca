import { isLabelSelector } from '../../base/text/net/node-selector.ts'
import { convertGlobToRegex } from '../../base/text/parse/glob.ts'
import { isFullRegexMatch, validateRegex } from '../../base/text/parse/regex.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { EVENT_TYPES } from '../../tables/core/table.ts'

export interface RuleProblem {
  /** Ends with the spelling to use, so it has no final period. */
  readonly text: string
  /** False if the pattern can match something, although probably not what was meant. */
  readonly isFatal: boolean
}

/** Words in messages and commands that differ from the type's name. */
const TYPE_SYNONYMS: Readonly<Record<string, string>> = {
  interface: 'Link',
  mlag: 'ClagSession',
  sensor: 'Temp|Fan|PSU',
  check: 'Validation',
  threshold: 'Alert',
  tca: 'Alert',
}

/** No interface has one of these names without a number. */
const NUMBERED_PORT_GLOB = /^(swp|eth|en[ops]|bond|vlan|vni|Ethernet)\*$/

/**
 * Finds a value of a rule that does not match what it appears to.
 * @param hostnames the known nodes, which show whether a hostname was meant as a glob
 */
export function findRuleProblem(
  key: string,
  pattern: string,
  hostnames: readonly string[] = [],
): RuleProblem | undefined {
  if (key === 'hostname' && isLabelSelector(pattern)) return undefined
  // The schema reports other invalid expressions.
  if (!pattern.startsWith('*') && validateRegex(pattern)) return undefined
  if (key === 'type') return findChoiceProblem(key, pattern, EVENT_TYPES)
  if (key === 'severity')
    return /^[a-z]+$/i.test(pattern) ? undefined : findChoiceProblem(key, pattern, SEVERITIES)
  if (key === 'message') return findMessageProblem(pattern)
  return key === 'hostname' || key === 'ifname'
    ? findNameProblem(key, pattern, key === 'hostname' ? hostnames : [])
    : undefined
}

export const listRegexMatches = (pattern: string, values: readonly string[]): string[] =>
  validateRegex(pattern) ? [] : values.filter((value) => isFullRegexMatch(pattern, value))

function findChoiceProblem(
  key: string,
  pattern: string,
  choices: readonly string[],
): RuleProblem | undefined {
  const isFatal = listRegexMatches(pattern, choices).length === 0
  // In `Link|BGP`, one alternative is dead.
  const alternatives = /^\(?([\w|]+)\)?$/.exec(pattern)?.[1]?.split('|') ?? []
  const dead = isFatal ? pattern : alternatives.find((word) => !choices.includes(word))
  if (dead === undefined) return undefined
  const meant = (
    pattern
      .toLowerCase()
      .replaceAll('-', '')
      .match(/[a-z]{3,}/g) ?? []
  ).flatMap((word) => {
    const synonyms = Object.entries(TYPE_SYNONYMS).flatMap(([name, types]) =>
      word.startsWith(name) ? types.split('|') : [],
    )
    return choices.filter(
      (choice) =>
        synonyms.includes(choice) ||
        choice.toLowerCase().startsWith(word) ||
        word.startsWith(choice.toLowerCase()),
    )
  })
  const advice = meant.length > 0 ? ` Write '${[...new Set(meant)].join('|')}'.` : ''
  return { isFatal, text: `no event has the ${key} ${dead}.${advice} Valid values: ${choices.join(', ')}` }
}

function findNameProblem(key: string, pattern: string, known: readonly string[]): RuleProblem | undefined {
  if (!/^[\w.:/*?[\]!, -]+$/.test(pattern) || /[.\]]\*|\[[^\]]*[, ]/.test(pattern)) return undefined
  // The subject of an event, which `ifname` matches, may contain spaces.
  const items = pattern.split(key === 'hostname' ? /[, ]+/ : /, */)
  const meant = items.map(convertGlobToRegex).join('|')
  const text = `${key} takes a regular expression, in which ${pattern} is not a ${items.length > 1 ? 'list' : 'wildcard'}. Write '${meant}'`
  if (items.length > 1 || pattern.startsWith('*')) return { isFatal: true, text }
  const matched = listRegexMatches(`(?i)${pattern}`, known).length
  if (!pattern.endsWith('*') && listRegexMatches(`(?i)${meant}`, known).length <= matched) return undefined
  // `swp1*`, `peerlink*` and `leaf09*` do match the name before the star, which may exist only later.
  const mayBeName = key === 'ifname' ? !NUMBERED_PORT_GLOB.test(pattern) : /[1-9]0*\*$/.test(pattern)
  return { isFatal: matched === 0 && !mayBeName, text }
}

function findMessageProblem(pattern: string): RuleProblem | undefined {
  const isWholeMessage = /^[A-Z]+: \S+ .*[^*]$/.test(pattern)
  if (isWholeMessage || !/^[\w :,/*-]+$/.test(pattern)) return undefined
  return {
    isFatal: !pattern.includes(' ') || pattern.startsWith('*'),
    text: `message takes a regular expression that must match the whole message. To match a part, write '${convertGlobToRegex(`*${pattern}*`)}'`,
  }
}
