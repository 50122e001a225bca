import { isIPv4, isIPv6 } from 'node:net'
import { toPrintable } from '../text/format/table.ts'
import { stripBrackets } from '../text/net/endpoint.ts'
import { isLinkLocal, normalizeServerAddress } from '../text/net/ip.ts'

/** `ts`: a cluster's members (exactly three). `agent`: the servers an agent reports to (one or three). */
export type ServerListKind = 'ts' | 'agent'

const USAGE: Readonly<Record<ServerListKind, string>> = {
  ts: 'netq config ts add server <ip-master> <ip-replica> <ip-replica>',
  agent: 'netq config add server <ip>, or for a cluster: netq config add server <ip> <ip> <ip>',
}

/**
 * Requires the right number of distinct addresses of one IP version, and returns them in canonical form.
 * `problem` is a full message, with the usage.
 */
export function validateServerList(
  addresses: readonly string[],
  kind: ServerListKind = 'ts',
): { addresses: string[] } | { problem: string } {
  const problem = findServerListProblem(addresses, kind)
  if (problem === undefined) return { addresses: addresses.map(normalizeServerAddress) }
  return { problem: `${problem}. Nothing was changed. Usage: ${USAGE[kind]}` }
}

/** Describes the first problem, without a final period. Returns undefined if the list is valid. */
export function findServerListProblem(entered: readonly string[], kind: ServerListKind): string | undefined {
  const addresses = entered.map(normalizeServerAddress)
  for (const address of addresses) {
    const problem = findAddressProblem(address)
    if (problem) return problem
  }
  const duplicate = addresses.find((address, index) => addresses.indexOf(address) < index)
  if (duplicate) return `${duplicate} is listed twice: each server needs a different address`
  const ipv4 = addresses.find((ip) => !ip.includes(':'))
  const ipv6 = addresses.find((ip) => ip.includes(':'))
  // Redis and Sentinel have one source address, and every agent must reach every server.
  if (ipv4 && ipv6)
    return `${ipv4} is an IPv4 address and ${ipv6} is an IPv6 address: all servers must use the same IP version`
  if (addresses.length === 3 || (kind === 'agent' && addresses.length === 1)) return undefined
  const given = addresses.length === 1 ? '1 address was given' : `${addresses.length} addresses were given`
  return kind === 'ts'
    ? `${given}, but a cluster needs exactly three: the master first, then both replicas`
    : `${given}, but an agent needs either one server or all three servers of a cluster`
}

function findAddressProblem(address: string): string | undefined {
  const label = address === '' ? 'an empty argument' : toPrintable(address).slice(0, 80)
  if (isIPv4(address)) {
    const firstOctet = Number(address.split('.')[0])
    if (address === '255.255.255.255') return `${label} is the broadcast address, not a server address`
    if (firstOctet === 0) return `${label} is not a valid server address`
    if (firstOctet >= 224 && firstOctet < 240) return `${label} is a multicast address, not a server address`
    if (firstOctet >= 240) return `${label} is a reserved address, not a server address`
    return undefined
  }
  if (isIPv6(stripBrackets(address))) return findIpv6Problem(stripBrackets(address), label)
  if (address.includes(',')) return `${label} contains a comma: separate the addresses with spaces`
  if (/^[\d.]+(:\d+|\/\d+)$/.test(address))
    return `${label} is not a plain IPv4 address: remove the port or prefix length`
  if (/^[\d.]*$/.test(address)) return `${label} is not an IPv4 address (four numbers from 0 to 255)`
  if (/^(\[.*\]:\d+|.*:.*:.*\/\d+)$/.test(address))
    return `${label} is not a plain IPv6 address: remove the port or prefix length`
  if (/:.*:/.test(address)) return `${label} is not a valid IPv6 address`
  return `${label} is not an IP address. You cannot use DNS names here`
}

function findIpv6Problem(address: string, label: string): string | undefined {
  if (isLinkLocal(address)) return `${label} is a link-local address: use a global or unique local address`
  if (address.includes('%')) return `${label} has a zone: remove the % and what follows it`
  if (/^ff[\da-f]{2}:/.test(address)) return `${label} is a multicast address, not a server address`
  return address === '::' ? `${label} is not a valid server address` : undefined
}
