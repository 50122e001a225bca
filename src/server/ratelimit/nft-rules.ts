import type { RedisProcess } from '../../model/cluster/connections.ts'
import { CONSOLE_PLAIN_PORT, CONSOLE_PORT } from '../../model/protocol/console.ts'
import { HEALTH_PORT, SHOW_PORT } from '../../model/protocol/local-api.ts'
import { PEER_PORT } from '../../model/protocol/peer.ts'
import { listServicePorts } from '../redis/sockets.ts'

/** What one address may send to the store, in MiB a second: 10,000 changes of 200 bytes. */
const STORE_MIB_PER_SECOND = 2
/**
 * What it may while that answers late, in KiB a second, if it has sent much in the last minute: 2 MiB of the
 * shortest commands (`x`) are half a second of Redis' time, and a host may have two addresses.
 */
const STRICT_KIB_PER_SECOND = 64
/** That much, in KiB a second. */
const HEAVY_SENDER_KIB_PER_SECOND = 256
/** For so long that is so after each late answer, in seconds. */
export const STRICT_PERIOD_SECONDS = 5
/**
 * Connections that it may open there in a second, and how many at once. Each costs Redis 0.8 ms over TLS: on
 * a busy machine 400 at once had it taken for lost.
 */
const CONNECTIONS_PER_SECOND = 40
const CONNECTION_BURST = 100
/**
 * What one address may send to the ports that ask for questions, in KiB a second. Those are short; but a
 * thread of ours takes 9 us for 27 bytes that ask TLS for other keys, and 1.4 us for a piece of a body, which
 * is 6 bytes long: 4 MiB of either are all that it can do in a second.
 */
const QUERY_KIB_PER_SECOND = 512
/**
 * The same where cts-auth is asked, which has the servers to look after: 200 questions for its health, or a
 * handshake and a refusal.
 */
const CTS_AUTH_KIB_PER_SECOND = 64
/** For so long an address is told of after it last sent more, in seconds. */
const REPORT_PERIOD_SECONDS = 60
/** No user has this number. */
const INVALID_UID = 2 ** 32 - 1

/** What each may send to the store in a second, in words. */
export const STORE_RATE_LIMIT_TEXT = {
  perAddress: `${STORE_MIB_PER_SECOND} MiB or ${CONNECTIONS_PER_SECOND} new connections`,
  perUser: `${STRICT_KIB_PER_SECOND} KiB`,
} as const

export const formatStorePorts = (...programs: readonly RedisProcess[]) =>
  programs.flatMap(listServicePorts).join(', ')

const QUERY_PORTS = [CONSOLE_PLAIN_PORT, SHOW_PORT, HEALTH_PORT, CONSOLE_PORT]

/** A chain that polices strangers by their addresses, and one for those who ask questions. */
function buildAddressChains(): string[] {
  const over = (set: string, rate: string) =>
    `update @${set} { ip saddr limit rate over ${rate} } update @held { ip saddr } drop`
  const store = [
    `tcp flags & (syn | ack) == syn ${over('opened', `${CONNECTIONS_PER_SECOND}/second burst ${CONNECTION_BURST} packets`)}`,
    `update @much { ip saddr limit rate over ${HEAVY_SENDER_KIB_PER_SECOND} kbytes/second } update @busy { ip saddr }`,
    over('sent', `${STORE_MIB_PER_SECOND} mbytes/second`),
    `tcp dport @late ip saddr @busy ${over('sent_when_late', `${STRICT_KIB_PER_SECOND} kbytes/second`)}`,
  ]
  // Not told of: whoever reads a long answer quickly sends so many receipts for it, and can do without some.
  const queryChain = (chain: string, kibibytes: number) =>
    `chain ${chain} { update @${chain} { ip saddr limit rate over ${kibibytes} kbytes/second } drop; }`
  return [
    `chain police { ${store.join('; ')}; }`,
    queryChain('asked', QUERY_KIB_PER_SECOND),
    queryChain('asked_cts_auth', CTS_AUTH_KIB_PER_SECOND),
  ]
}

/**
 * The same for the users of this machine. What one has written goes out after its socket is closed, too, and
 * is nobody's then: 19 MiB came at once, measured.
 * @param serviceUids the users that the programs of a server run as, by number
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
 * The rules, as one line for nft, in a table that ends with the process that has written it: nothing is left
 * behind, whatever ends cts-auth, and a restart of the machine's own firewall does not remove it.
 *
 * The servers are not policed, and their users have their addresses. So each server polices its own users
 * towards all of them: strictly, as agents are root. On the port of the servers nobody but cts-auth has
 * anything to say; and from none of these ports is anybody answered by a user's program, which could take one
 * while its own restarts.
 * @param address undefined: all of this machine's
 * @param serviceUids the users that the programs of a server run as, by number
 */
export function rules(table: string, address: string | undefined, serviceUids: string): string {
  const to = address === undefined ? '' : `ip daddr ${address} `
  const store = `tcp dport { ${formatStorePorts('redis', 'sentinel')} }`
  const ports = [formatStorePorts('redis', 'sentinel'), PEER_PORT, ...QUERY_PORTS].join(', ')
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
      : [`ip saddr ${address} tcp sport { ${ports} } meta skuid != { ${serviceUids} } drop`]),
  ]
  const sets = (type: string, names: readonly string[], seconds: number) =>
    names.map((name) => `set ${name} { type ${type}; flags dynamic, timeout; timeout ${seconds}s; }`)
  const hook = (name: string, statements: readonly string[]) =>
    `chain ${name} { type filter hook ${name} priority -5; policy accept; ${statements.join('; ')}; }`
  const statements = [
    'flags owner',
    'set exempt { type ipv4_addr; }',
    `set late { type inet_service; timeout ${STRICT_PERIOD_SECONDS}s; }`,
    ...sets('ipv4_addr', ['opened', 'much', 'sent', 'sent_when_late', 'asked', 'asked_cts_auth'], 10),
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
