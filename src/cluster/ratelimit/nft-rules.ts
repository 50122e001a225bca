import { CLIENT_SUBNET_FACTOR } from '../../base/text/net/ip.ts'
import type { RedisProcess } from '../../protocol/cluster/connection-stats.ts'
import { HEALTH_PORT, QUERY_HTTPS_PORT } from '../../protocol/cluster/local-api.ts'
import { PEER_PORT } from '../../protocol/cluster/peer.ts'
import { CONSOLE_PLAIN_PORT, CONSOLE_PORT } from '../../protocol/console/console-api.ts'
import { SERVICE_PORTS } from '../redis/ports-and-sockets.ts'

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
  perSubnet: `${CLIENT_SUBNET_FACTOR * STORE_MIB_PER_SECOND} MiB or ${CLIENT_SUBNET_FACTOR * CONNECTIONS_PER_SECOND} new connections`,
  perUser: `${STRICT_KIB_PER_SECOND} KiB`,
} as const

export const formatStorePorts = (...programs: readonly RedisProcess[]) =>
  programs.map((program) => SERVICE_PORTS[program]).join(', ')

const QUERY_PORTS = [CONSOLE_PLAIN_PORT, QUERY_HTTPS_PORT, HEALTH_PORT, CONSOLE_PORT]
/** Every port that a server listens on. */
export const SERVER_PORTS = [formatStorePorts('redis', 'sentinel'), PEER_PORT, ...QUERY_PORTS].join(', ')

/** The set of users that may not send from the ports of Redis and Sentinel, on any address. */
export const BARRED_USERS_SET = 'barred_users'

/** An nftables address family, which is also the keyword of its header fields. */
export type NftFamily = 'ip' | 'ip6'

/** Returns the family of an address. */
export const toNftFamily = (address: string): NftFamily => (address.includes(':') ? 'ip6' : 'ip')

/** Returns a table name that is unique to this server, because servers in a lab share a kernel. */
export const toNftTableName = (prefix: string, address: string | undefined): string =>
  address === undefined ? prefix : `${prefix}_${address.replaceAll(':', '.')}`

/** Who shares a limit, and how many times the basic limit they get. */
interface Meter {
  /** Suffix of the names of its chains and sets. */
  readonly name: string
  /** The expression that identifies a client. */
  readonly key: string
  readonly factor: number
  /** Suffix of the sets `busy` and `held`. */
  readonly scope: '' | '_subnet'
}

/** An IPv6 host can use any address of its /64, so addresses without an enrolled agent also share a limit. */
const SUBNET_METER: Meter = {
  name: 'subnet',
  key: 'ip6 saddr & ffff:ffff:ffff:ffff::',
  factor: CLIENT_SUBNET_FACTOR,
  scope: '_subnet',
}

function listMeters(family: NftFamily): Meter[] {
  const byAddress = [...SHARED_ADDRESS_FACTORS, 1].map(
    (factor): Meter => ({ name: String(factor), key: `${family} saddr`, factor, scope: '' }),
  )
  return family === 'ip6' ? [...byAddress, SUBNET_METER] : byAddress
}

/** The sets that hold the state of each client's limits for the store. */
const listMeterSets = (meter: Meter) =>
  ['opened', 'much', 'sent', 'sent_when_late'].map((name) => `${name}_${meter.name}`)

/** Builds the chain that limits a client's traffic to the store. */
function buildStoreChain(meter: Meter): string {
  const { name, key, factor, scope } = meter
  const [opened, much, sent, sentWhenLate] = listMeterSets(meter)
  const over = (set: string | undefined, rate: string) =>
    `update @${set} { ${key} limit rate over ${rate} } update @held${scope} { ${key} } drop`
  const connections = `${factor * CONNECTIONS_PER_SECOND}/second burst ${factor * CONNECTION_BURST} packets`
  const rules = [
    `tcp flags & (syn | ack) == syn ${over(opened, connections)}`,
    `update @${much} { ${key} limit rate over ${factor * HEAVY_SENDER_KIB_PER_SECOND} kbytes/second } update @busy${scope} { ${key} }`,
    over(sent, `${factor * STORE_MIB_PER_SECOND} mbytes/second`),
    `tcp dport @late ${key} @busy${scope} ${over(sentWhenLate, `${factor * STRICT_KIB_PER_SECOND} kbytes/second`)}`,
  ]
  return `chain police_${name} { ${rules.join('; ')}; }`
}

/**
 * Builds the per-address chains for the store and for the HTTP ports. The limit of a /64 comes last, so that
 * packets over the limit of one address cost its neighbors nothing.
 */
function buildAddressChains(family: NftFamily): string[] {
  const ifUnknown = (statement: string) => (family === 'ip6' ? [`ip6 saddr != @enrolled ${statement}`] : [])
  const police = [
    ...SHARED_ADDRESS_FACTORS.map(
      (factor) => `${family} saddr @${toSharedAddressSet(factor)} goto police_${factor}`,
    ),
    'jump police_1',
    ...ifUnknown(`goto police_${SUBNET_METER.name}`),
  ]
  // Not reported as throttled: a client that reads a large response quickly sends this many ACKs, and
  // tolerates losing some.
  const over = (set: string, key: string, kibibytes: number) =>
    `update @${set} { ${key} limit rate over ${kibibytes} kbytes/second } drop`
  const queryChain = (chain: string, kibibytes: number) => {
    const subnetRule = over(`${chain}_subnet`, SUBNET_METER.key, SUBNET_METER.factor * kibibytes)
    return `chain ${chain} { ${[over(chain, `${family} saddr`, kibibytes), ...ifUnknown(subnetRule)].join('; ')}; }`
  }
  return [
    ...listMeters(family).map(buildStoreChain),
    `chain police { ${police.join('; ')}; }`,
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
 * BARRED_USERS_SET does the same between the services.
 * @param addresses the bound addresses; undefined matches all local addresses
 * @param serviceUids comma-separated UIDs of netq's services
 */
export function buildNftRuleset(
  family: NftFamily,
  table: string,
  addresses: Readonly<Record<'store' | 'queries', string | undefined>>,
  serviceUids: string,
): string {
  const address = addresses.store
  const to = address ? `${family} daddr ${address} ` : ''
  const toQueries = addresses.queries ? `${family} daddr ${addresses.queries} ` : ''
  const store = `tcp dport { ${formatStorePorts('redis', 'sentinel')} }`
  const input = [
    `${to}${family} saddr != @exempt ${store} jump police`,
    `${to}${family} saddr != @exempt tcp dport { ${PEER_PORT}, ${HEALTH_PORT} } jump asked_cts_auth`,
    `${toQueries}${family} saddr != @exempt tcp dport { ${QUERY_PORTS.join(', ')} } jump asked`,
  ]
  const output = [
    `${family} daddr @exempt ${store} jump user_sent`,
    `${family} daddr @exempt tcp dport { ${QUERY_PORTS.join(', ')} } jump user_asked`,
    `${family} daddr @exempt tcp dport ${PEER_PORT} meta skuid != 0 drop`,
    `tcp sport { ${formatStorePorts('redis', 'sentinel')} } meta skuid @${BARRED_USERS_SET} drop`,
    ...(address === undefined
      ? []
      : [`${family} saddr ${address} tcp sport { ${SERVER_PORTS} } meta skuid != { ${serviceUids} } drop`]),
  ]
  const sets = (type: string, names: readonly string[], seconds: number) =>
    names.map((name) => `set ${name} { type ${type}; flags dynamic, timeout; timeout ${seconds}s; }`)
  const hook = (name: string, statements: readonly string[]) =>
    `chain ${name} { type filter hook ${name} priority -5; policy accept; ${statements.join('; ')}; }`
  const addressType = family === 'ip6' ? 'ipv6_addr' : 'ipv4_addr'
  const withSubnets = (...names: string[]) =>
    family === 'ip6' ? names.flatMap((name) => [name, `${name}_subnet`]) : names
  const statements = [
    'flags owner',
    ...[
      'exempt',
      ...(family === 'ip6' ? ['enrolled'] : []),
      ...SHARED_ADDRESS_FACTORS.map(toSharedAddressSet),
    ].map((name) => `set ${name} { type ${addressType}; }`),
    `set ${BARRED_USERS_SET} { type uid; }`,
    `set late { type inet_service; timeout ${STRICT_RATE_LIMIT_SECONDS}s; }`,
    ...sets(
      addressType,
      [...listMeters(family).flatMap(listMeterSets), ...withSubnets('asked', 'asked_cts_auth')],
      10,
    ),
    ...sets('uid', ['user_sent', 'user_asked'], 10),
    ...sets(addressType, withSubnets('busy', 'held'), REPORT_PERIOD_SECONDS),
    ...sets('uid', ['user_held'], REPORT_PERIOD_SECONDS),
    ...buildAddressChains(family),
    ...buildUserChains(serviceUids),
    hook('input', input),
    hook('output', output),
  ]
  return `table ${family} ${table} { ${statements.join('; ')}; }`
}
