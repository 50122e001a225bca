/** Finds the valid command lines that are one moved or inserted word away from an invalid one. */

import { parsePrefix } from '../../base/text/net/ip.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CliCommand } from '../core/command.ts'

type Words = readonly string[]

/** @param isLenient also accepts the spellings of other CLIs, and the short forms */
type LineParser = (
  words: Words,
  isLenient: boolean,
) => { readonly command: CliCommand; readonly args: QueryArguments } | undefined

interface Repair {
  readonly line: string
  readonly command: CliCommand
  readonly movesHost: boolean
}

/** With more than this, each is a poor guess. */
const MAX_REPAIRS = 2
/** Each word is a candidate to parse again, and a long line is no guess. */
const MAX_WORDS = 12

export function findRepairs(words: Words, parse: LineParser): Repair[] {
  if (words.length > MAX_WORDS) return []
  const selectValid = (lines: readonly Words[], movesHost: boolean) =>
    lines.flatMap((line) => {
      const found = parse(line, movesHost)
      if (!found) return []
      // Any first word passes for a hostname, and an inserted `for` passes for `forwarding`.
      const { hostname } = found.args
      const keywords = found.command.usage.split(/[ [\]()|]/)
      const isSound =
        (hostname === undefined ? !movesHost : isHostLike(String(hostname))) &&
        line.every((word) => words.includes(word) || keywords.includes(word))
      return isSound ? [{ line: line.join(' '), command: found.command, movesHost }] : []
    })
  const moves = selectValid(listHostMoves(words), true)
  const repairs =
    moves.length > 0 ? moves : selectValid([...listTraceOrders(words), ...listInsertions(words)], false)
  return repairs.length > MAX_REPAIRS ? [] : repairs
}

/** Interface names, address families, and what may be a mistyped MAC address. */
const NOT_A_HOST_PATTERN =
  /^(swp|eth(ernet)?|en[ops]|bond|br|lo|vlan|vni|vrf|po|ae|gi|te|[gx]e-|et-|ipv)\d|^[\da-f]{2,4}([.-][\da-f]+)+$/i

/** Requiring a digit keeps a mistaken keyword from being called a hostname. */
export const isHostLike = (word: string): boolean =>
  /^[a-z][\w.-]{0,252}$/i.test(word) && /\d/.test(word) && !NOT_A_HOST_PATTERN.test(word)

/** Words that introduce a hostname in other CLIs. */
const HOST_KEYWORD_PATTERN = /^(--)?(host(name)?|node|device|on)$/

/** Moves the word at `index` to the front, where a hostname belongs. */
export function moveToFront(words: Words, index: number): Words {
  const start = index > 2 && HOST_KEYWORD_PATTERN.test(words[index - 1] ?? '') ? index - 1 : index
  return [words[index]!, ...words.slice(0, start), ...words.slice(index + 1)]
}

/** Lists the lines with a possible hostname moved to the front: `show ntp leaf01`. */
function listHostMoves(words: Words): Words[] {
  return words.flatMap((word, index) => (index > 0 && isHostLike(word) ? [moveToFront(words, index)] : []))
}

/** Keywords that users leave out: `leaf01 bgp`, `show route 10.0.0.1`, `silence leaf01 1h`, `ack 12`. */
const OMITTED_KEYWORDS = ['show', 'ip', 'ipv6', 'for', 'alert']
const MAX_INSERT_POSITION = 4

function listInsertions(words: Words): Words[] {
  const positions = [...words.keys()].slice(0, MAX_INSERT_POSITION + 1)
  const otherFamily = words.some((word) => parsePrefix(word)?.version === 6) ? 'ip' : 'ipv6'
  const hasAddress = words.some((word) => parsePrefix(word))
  return OMITTED_KEYWORDS.filter((keyword) => !words.includes(keyword))
    .filter((keyword) => !hasAddress || keyword !== otherFamily)
    .flatMap((keyword) => positions.map((index) => words.toSpliced(index, 0, keyword)))
}

/** Puts the ends of a trace in netq's order: `trace from leaf01 to 10.0.0.1`. */
function listTraceOrders(words: Words): Words[] {
  const to = words.indexOf('to')
  if (words[0] !== 'trace' || to < 0 || to === words.length - 1) return []
  const others = words.toSpliced(to, 2).slice(1)
  return [['trace', words[to + 1]!, ...(others.includes('from') ? [] : ['from']), ...others]]
}
