import { isIPv4, isIPv6 } from 'node:net'
import { toPrintable } from '../text/format/table.ts'

/**
 * Which command's servers: those of the cluster (exactly three), or those that an agent reports to (one or
 * three).
 */
export type ServerListKind = 'ts' | 'agent'

const usage: Readonly<Record<ServerListKind, string>> = {
  ts: 'netq config ts add server <ip-master> <ip-replica> <ip-replica>',
  agent: 'netq config add server <ip>, or for a cluster: netq config add server <ip> <ip> <ip>',
}

/**
 * The addresses of telemetry servers as an operator typed them: IPv4 only, all different, as many as are
 * needed. A problem is one text for the operator: what was wrong, that nothing was changed, and what to type.
 */
export function validateServers(
  words: readonly string[],
  servers: ServerListKind = 'ts',
): { addresses: string[] } | { problem: string } {
  const wrong = findServerListProblem(words, servers)
  if (wrong === undefined) return { addresses: [...words] }
  return { problem: `${wrong}. Nothing was changed. Usage: ${usage[servers]}` }
}

/** What is wrong with the addresses, as a sentence without its full stop; undefined if nothing is. */
export function findServerListProblem(words: readonly string[], servers: ServerListKind): string | undefined {
  for (const word of words) {
    const wrong = whatIsWrongWith(word)
    if (wrong) return wrong
  }
  const twice = words.find((word, index) => words.indexOf(word) < index)
  if (twice) return `${twice} is listed twice: each server needs a different address`
  if (words.length === 3 || (servers === 'agent' && words.length === 1)) return undefined
  const given = words.length === 1 ? '1 address was given' : `${words.length} addresses were given`
  return servers === 'ts'
    ? `${given}, but a cluster needs exactly three: the master first, then both replicas`
    : `${given}, but an agent needs either one server or all three servers of a cluster`
}

function whatIsWrongWith(word: string): string | undefined {
  const shown = word === '' ? 'an empty argument' : toPrintable(word).slice(0, 80)
  if (isIPv4(word)) {
    const first = Number(word.split('.')[0])
    if (word === '255.255.255.255') return `${shown} is the broadcast address, not a server address`
    if (first === 0) return `${shown} is not a valid server address`
    if (first >= 224 && first < 240) return `${shown} is a multicast address, not a server address`
    if (first >= 240) return `${shown} is a reserved address, not a server address`
    return undefined
  }
  if (isIPv6(word)) return `${shown} is an IPv6 address; only IPv4 is supported here`
  if (word.includes(',')) return `${shown} contains a comma: separate the addresses with spaces`
  if (/^[\d.]+(:\d+|\/\d+)$/.test(word))
    return `${shown} is not a plain IPv4 address: remove the port or prefix length`
  if (/^[\d.]*$/.test(word)) return `${shown} is not an IPv4 address (four numbers from 0 to 255)`
  return `${shown} is not an IPv4 address. You cannot use DNS names here`
}
