import type { RedisProcess } from '../../model/cluster/connection-stats.ts'
import { CONSOLE_PLAIN_PORT, CONSOLE_PORT } from '../../model/protocol/console-api.ts'
import { HEALTH_PORT, QUERY_HTTPS_PORT } from '../../model/protocol/local-api.ts'
import { PEER_PORT } from '../../model/protocol/peer.ts'
import { listServicePorts } from '../redis/ports-and-sockets.ts'

/** Per-address limit for Redis and Sentinel: 10,000 changes of 200 bytes. */
const STORE_MIB_PER_SECOND = 2
/**
 * Limit for recent heavy senders while the program responds slowly. 2 MiB of the shortest command (`x`) cost
 * Redis half a second, and a host may have two addresses.
 */
const STRICT_KIB_PER_SECOND = 64
/** An address that exceeded this rate in the last minute is a heavy sender. */
const HEAVY_SENDER_KIB_PER_SECOND = 256
/** Time for which the strict limit applies after each slow response. */
export const STRICT_RATE_LIMIT_SECONDS = 5
/**
 * Per-address limit on new connections. A TLS handshake costs Redis 0.8 ms, and a burst of 400 got the master
 * declared lost on a busy machine.
 */
const CONNECTIONS_PER_SECOND = 40
const CONNECTION_BURST = 100
/**
 * An address with at least this many enrolled agents, as behind NAT, gets that many times each limit for
 * Redis and Sentinel. The highest factor admits as many handshakes as half a core can sign.
 */
export const SHARED_ADDRESS_FACTORS = [16, 4] as const
/** Returns the name of the set that holds the addresses with this factor. */
export const toSharedAddressSet = (factor: number): string => `shared_${factor}`
/**
 * Per-address limit for the query ports. Queries are short, but a 27-byte TLS key update costs 9 us and a
 * 6-byte body chunk 1.4 us, so 4 MiB per second of either would saturate a thread.
 */
const QUERY_KIB_PER_SECOND = 512
/**
 * Per-address limit for the ports of cts-auth, which must keep running the control loop. Allows 200 health
 * requests, or a handshake and a rejection.
 */
const CTS_AUTH_KIB_PER_SECOND = 64
/** Time for which an address is still reported after it last exceeded a limit. */
const REPORT_PERIOD_SECONDS = 60
const INVALID_UID = 2 ** 32 - 1

/** The per-second limits for Redis and Sentinel, as text for log lines. */
export const STORE_RATE_LIMIT_TEXT = {
  perAddress: `${STORE_MIB_PER_SECOND} MiB or ${CONNECTIONS_PER_SECOND} new connections`,
  perUser: `${STRICT_KIB_PER_SECOND} KiB`,
} as const

export const formatStorePorts = (...programs: readonly RedisProcess[]) =>
  programs.flatMap(listServicePorts).join(', ')

const QUERY_PORTS = [CONSOLE_PLAIN_PORT, QUERY_HTTPS_PORT, HEALTH_PORT, CONSOLE_PORT]
/** Every port that a server listens on. */
export const SERVER_PORTS = [formatStorePorts('redis', 'sentinel'), PEER_PORT, ...QUERY_PORTS].join(', ')

/** The sets that hold the state of each address's limits for the store. */
const listMeterSets = (factor: number) =>
  ['opened', 'much', 'sent', 'sent_when_late'].map((name) => `${name}_${factor}`)

/** Builds the chain that limits an address's traffic to the store, with all limits times `factor`. */
function buildStoreChain(factor: number): string {
  const [opened, much, sent, sentWhenLate] = listMeterSets(factor)
  const over = (set: string | undefined, rate: string) =>
    `update @${set} { ip saddr limit rate over ${rate} } update @held { ip saddr } drop`
  const connections = `${factor * CONNECTIONS_PER_SECOND}/second burst ${factor * CONNECTION_BURST} packets`
  const rules = [
    `tcp flags & (syn | ack) == syn ${over(opened, connections)}`,
    `update @${much} { ip saddr limit rate over ${factor * HEAVY_SENDER_KIB_PER_SECOND} kbytes/second } update @busy { ip saddr }`,
    over(sent, `${factor * STORE_MIB_PER_SECOND} mbytes/second`),
    `tcp dport @late ip saddr @busy ${over(sentWhenLate, `${factor * STRICT_KIB_PER_SECOND} kbytes/second`)}`,
  ]
  return `chain police_${factor} { ${rules.join('; ')}; }`
}

/** Builds the per-address chains for the store and for the HTTP ports. */
function buildAddressChains(): string[] {
  const shared = SHARED_ADDRESS_FACTORS.map(
    (factor) => `ip saddr @${toSharedAddressSet(factor)} goto police_${factor}`,
  )
  // Not reported as throttled: a client that reads a large response quickly sends this many ACKs, and
  // tolerates losing some.
  const queryChain = (chain: string, kibibytes: number) =>
    `chain ${chain} { update @${chain} { ip saddr limit rate over ${kibibytes} kbytes/second } drop; }`
  return [
    ...[...SHARED_ADDRESS_FACTORS, 1].map(buildStoreChain),
    `chain police { ${shared.join('; ')}; goto police_1; }`,
    queryChain('asked', QUERY_KIB_PER_SECOND),
    queryChain('asked_cts_auth', CTS_AUTH_KIB_PER_SECOND),
  ]
}

/**
 * Builds the chains for local users. Data that is still queued after a socket is closed has no owner (bursts
 * of 19 MiB were measured), so each chain also limits packets without a UID.
 * @param serviceUids comma-separated UIDs of netq's services
 */
function buildUserChains(serviceUids: string): string[] {
  const over = (kibibytes: number) => `limit rate over ${kibibytes} kbytes/second`
  const chain = (name: string, limit: string, record: string) =>
    `chain ${name} { meta skuid { ${serviceUids} } accept; update @${name} { meta skuid ${limit} } ${record}drop; meta skuid != ${INVALID_UID} accept; ${limit} drop; }`
  return [
    chain('user_sent', over(STRICT_KIB_PER_SECOND), 'update @user_held { meta skuid } '),
    chain('user_asked', over(QUERY_KIB_PER_SECOND), ''),
  ]
}

/**
 * Builds the ruleset as one line for nft. The table is owned by the nft process, so it disappears however
 * cts-auth exits, and a restart of the host's firewall does not remove it.
 *
 * Server addresses are exempt, and local users share those addresses. So each server limits its own users'
 * traffic to all servers, strictly, because agents run as root. Only root may connect to the peer port, and
 * only netq's services may send from netq's ports, so a user cannot take over a port during a restart.
 * @param address the bound address; undefined matches all local addresses
 * @param serviceUids comma-separated UIDs of netq's services
 */
export function buildNftRuleset(table: string, address: string | undefined, serviceUids: string): string {
  const to = address === undefined ? '' : `ip daddr ${address} `
  const store = `tcp dport { ${formatStorePorts('redis', 'sentinel')} }`
  const input = [
    `${to}ip saddr != @exempt ${store} jump police`,
    `${to}ip saddr != @exempt tcp dport { ${PEER_PORT}, ${HEALTH_PORT} } jump asked_cts_auth`,
    `${to}ip saddr != @exempt tcp dport { ${QUERY_PORTS.join(', ')} } jump asked`,
  ]
  const output = [
    `ip daddr @exempt ${store} jump user_sent`,
    `ip daddr @exempt tcp dport { ${QUERY_PORTS.join(', ')} } jump user_asked`,
    `ip daddr @exempt tcp dport ${PEER_PORT} meta skuid != 0 drop`,
    ...(address === undefined
      ? []
      : [`ip saddr ${address} tcp sport { ${SERVER_PORTS} } meta skuid != { ${serviceUids} } drop`]),
  ]
  const sets = (type: string, names: readonly string[], seconds: number) =>
    names.map((name) => `set ${name} { type ${type}; flags dynamic, timeout; timeout ${seconds}s; }`)
  const hook = (name: string, statements: readonly string[]) =>
    `chain ${name} { type filter hook ${name} priority -5; policy accept; ${statements.join('; ')}; }`
  const statements = [
    'flags owner',
    ...['exempt', ...SHARED_ADDRESS_FACTORS.map(toSharedAddressSet)].map(
      (name) => `set ${name} { type ipv4_addr; }`,
    ),
    `set late { type inet_service; timeout ${STRICT_RATE_LIMIT_SECONDS}s; }`,
    ...sets(
      'ipv4_addr',
      [...[...SHARED_ADDRESS_FACTORS, 1].flatMap(listMeterSets), 'asked', 'asked_cts_auth'],
      10,
    ),
    ...sets('uid', ['user_sent', 'user_asked'], 10),
    ...sets('ipv4_addr', ['busy', 'held'], REPORT_PERIOD_SECONDS),
    ...sets('uid', ['user_held'], REPORT_PERIOD_SECONDS),
    ...buildAddressChains(),
    ...buildUserChains(serviceUids),
    hook('input', input),
    hook('output', output),
  ]
  return `table ip ${table} { ${statements.join('; ')}; }`
}
