import { existsSync } from 'node:fs'
import { isIP } from 'node:net'
import { readRedisAccount, readServiceAccount, readUserName } from '../../base/platform/accounts.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import {
  getBoundAddress,
  getListenAddress,
  type ServerAddresses,
} from '../../base/platform/net/server-addresses.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import {
  type ClientThrottlingStatus,
  MAX_THROTTLED_ADDRESSES,
  type RedisProcess,
} from '../../protocol/cluster/connection-stats.ts'
import { NftProcess } from './nft-process.ts'
import {
  BARRED_USERS_SET,
  buildNftRuleset,
  formatStorePorts,
  type NftFamily,
  SHARED_ADDRESS_FACTORS,
  STORE_RATE_LIMIT_TEXT,
  STRICT_RATE_LIMIT_SECONDS,
  toNftFamily,
  toNftTableName,
  toSharedAddressSet,
} from './nft-rules.ts'

/** The kernel does not announce a throttled source, but keeps it in its set for a minute. */
const LIST_INTERVAL_MS = { throttling: 2000, calm: 10_000 }
/** Delay before the next attempt when nftables is unavailable. */
const RETRY_INTERVAL_MS = 600_000
const LOOPBACK = { ip: '127.0.0.1', ip6: '::1' } as const
/** Missing if the kernel has no IPv6. */
const IPV6_INTERFACES_FILE = '/proc/net/if_inet6'
/** Minimum time between log lines about newly throttled sources; an attacker may have many addresses. */
const LOG_INTERVAL_MS = 10_000

interface RateLimiterDeps extends ServerAddresses {
  readonly paths: InstallPaths
  readonly log: Logger
  /** True if netqd and the console listen on all addresses, because no address is configured. */
  readonly servesQueriesEverywhere?: boolean
  /** Returns the servers' addresses, which are exempt. */
  members(): readonly string[]
  /** Returns the programs that currently respond slowly (see ConnectionLimiter). */
  slowPrograms(): readonly RedisProcess[]
  /** Returns the number of enrolled agents by source address (see EnrolledAgentCounter). */
  countAgents(): ReadonlyMap<string, number>
  /** Returns true once neither Redis nor Sentinel runs as the service user (see RedisFileHandover). */
  hasSeparateRedisUser?(): boolean
}

/**
 * Uses nftables to rate-limit each address's traffic to the local Redis and Sentinel, like control plane
 * policing on a switch. Neither limits a client's share of its time: 50 busy connections blocked all writes
 * for 15 s out of 15 (measured).
 */
export class NftablesRateLimiter {
  private readonly deps: RateLimiterDeps
  private readonly table: string
  private readonly families: readonly NftFamily[]
  private readonly program: string
  private nft: NftProcess | undefined
  /** The elements last written to each static set. */
  private readonly written = new Map<string, string>()
  private state: ClientThrottlingStatus = { held: [] }
  private held: readonly ThrottledSource[] = []
  private loggedAt = Number.NEGATIVE_INFINITY
  private listedAt = Number.NEGATIVE_INFINITY
  private strictAt = Number.NEGATIVE_INFINITY
  private retryAt = 0

  constructor(deps: RateLimiterDeps, program = 'nft') {
    this.deps = deps
    this.program = program
    this.table = toNftTableName('netq', deps.address)
    const listensOnIpv6 = deps.servesQueriesEverywhere || toNftFamily(getListenAddress(deps)) === 'ip6'
    const hasIpv6 = listensOnIpv6 && existsSync(IPV6_INTERFACES_FILE)
    this.families = hasIpv6 ? ['ip', 'ip6'] : ['ip']
  }

  /** The currently throttled addresses, or the reason why policing is off. */
  get policed(): ClientThrottlingStatus {
    return this.state
  }

  /**
   * Installs the rules if necessary and reads the throttled sources. Call it early when a program is under
   * load, or the members have changed.
   * @returns the delay until the next poll, in milliseconds
   */
  async poll(): Promise<number> {
    const now = performance.now()
    if (now < this.retryAt) return this.retryAt - now
    try {
      this.tightenLimits(this.deps.slowPrograms())
      const untilListMs = this.listedAt + LIST_INTERVAL_MS.throttling - now
      if (untilListMs > 0) return untilListMs
      this.listedAt = now
      const held = await this.readThrottled()
      this.logThrottled(held.filter(({ name }) => this.held.every((previous) => previous.name !== name)))
      this.held = held
      this.state = { held: [...new Set(held.map(({ ip }) => ip))].slice(0, MAX_THROTTLED_ADDRESSES) }
      return LIST_INTERVAL_MS[held.length > 0 ? 'throttling' : 'calm']
    } catch (error) {
      this.stop()
      const off = errorMessage(error)
      if (off !== this.state.off)
        // Not a warning: most containers lack the permission, which is normal.
        this.deps.log.info(`per-address rate limiting for Redis and Sentinel is disabled: ${off}`)
      this.state = { held: [], off }
      this.retryAt = now + RETRY_INTERVAL_MS
      return RETRY_INTERVAL_MS
    }
  }

  /** Stops nft, which also removes the rules. */
  stop(): void {
    this.nft?.end()
    this.nft = undefined
  }

  /** Applies the strict limit to heavy senders while one of these programs responds slowly. */
  private tightenLimits(slowPrograms: readonly RedisProcess[]): void {
    if (slowPrograms.length === 0 || performance.now() - this.strictAt < STRICT_RATE_LIMIT_SECONDS * 1000)
      return
    this.strictAt = performance.now()
    for (const family of this.families)
      this.nft?.send(`add element ${family} ${this.table} late { ${formatStorePorts(...slowPrograms)} }`)
  }

  /** Logs the sources that were not throttled at the previous poll. */
  private logThrottled([first, ...others]: readonly ThrottledSource[]): void {
    if (first === undefined || performance.now() - this.loggedAt < LOG_INTERVAL_MS) return
    this.loggedAt = performance.now()
    const { name, limit } = first
    const subject = others.length === 0 ? name : `${name} and ${pluralize(others.length, 'other')}`
    this.deps.log.warning(`throttling ${subject}: traffic to Redis or Sentinel exceeds ${limit} per second`)
  }

  private async readThrottled(): Promise<readonly ThrottledSource[]> {
    const nft = this.nft?.running ? this.nft : this.install()
    const exempt = [...Object.values(LOOPBACK), ...this.deps.members()]
    const counts = [...this.deps.countAgents()]
    const listShared = (min: number) => counts.filter(([, agents]) => agents >= min).map(([ip]) => ip)
    const barred = this.deps.hasSeparateRedisUser?.() ? readServiceAccount(this.deps.paths) : undefined
    const sources: ThrottledSource[] = []
    const add = (ip: string, name: string, limit: string) => sources.push({ ip, name, limit })
    for (const family of this.families) {
      this.writeSet(nft, family, 'exempt', exempt)
      this.writeElements(nft, family, BARRED_USERS_SET, barred ? [String(barred.uid)] : [])
      for (const factor of SHARED_ADDRESS_FACTORS)
        this.writeSet(nft, family, toSharedAddressSet(factor), listShared(factor))
      if (family === 'ip6') {
        this.writeSet(nft, family, 'enrolled', listShared(1))
        for (const network of await this.listSet(nft, family, 'held_subnet'))
          add(`${network}/64`, `${network}/64`, STORE_RATE_LIMIT_TEXT.perSubnet)
      }
      for (const ip of await this.listSet(nft, family, 'held')) add(ip, ip, STORE_RATE_LIMIT_TEXT.perAddress)
      for (const uid of await this.listSet(nft, family, 'user_held')) {
        const name = `local user ${readUserName(Number(uid), this.deps.paths)}`
        add(this.deps.address ?? LOOPBACK.ip, name, STORE_RATE_LIMIT_TEXT.perUser)
      }
    }
    return sources
  }

  /** Starts nft with one table per address family. */
  private install(): NftProcess {
    this.nft = new NftProcess(this.program)
    this.written.clear()
    const accounts = [readServiceAccount(this.deps.paths), readRedisAccount(this.deps.paths)]
    const uids = [...new Set([0, ...accounts.map((account) => account?.uid ?? 0)])].join(', ')
    const bound = getBoundAddress(this.deps)
    for (const family of this.families) {
      // A Redis on an IPv6 address also listens on 127.0.0.1.
      const address = bound === undefined || toNftFamily(bound) === family ? bound : LOOPBACK[family]
      const addresses = { store: address, queries: this.deps.servesQueriesEverywhere ? undefined : address }
      this.nft.send(buildNftRuleset(family, this.table, addresses, uids))
    }
    return this.nft
  }

  /** Replaces the elements of a set with those of the addresses that are of its family. */
  private writeSet(nft: NftProcess, family: NftFamily, name: string, addresses: readonly string[]): void {
    const valid = addresses.filter((ip) => isIP(ip) && !ip.includes('%') && toNftFamily(ip) === family)
    this.writeElements(nft, family, name, valid)
  }

  private writeElements(nft: NftProcess, family: NftFamily, name: string, values: readonly string[]): void {
    const set = `${family} ${this.table} ${name}`
    const elements = [...new Set(values)].sort().join(', ')
    if (elements === (this.written.get(set) ?? '')) return
    nft.send(`flush set ${set}${elements === '' ? '' : `; add element ${set} { ${elements} }`}`)
    this.written.set(set, elements)
  }

  private async listSet(nft: NftProcess, family: NftFamily, name: string): Promise<readonly string[]> {
    const listing = await nft.request(`list set ${family} ${this.table} ${name}`)
    const { nftables } = JSON.parse(listing) as NftSetListing
    return nftables.flatMap((entry) => entry.set?.elem ?? []).map(({ elem }) => String(elem.val))
  }
}

/** A throttled remote address or subnet, or a local user, who is reported under this server's address. */
interface ThrottledSource {
  readonly ip: string
  readonly name: string
  /** The exceeded limit, as text. */
  readonly limit: string
}

/** Output of `nft -j list set`. */
interface NftSetListing {
  readonly nftables: readonly {
    readonly set?: { readonly elem?: { readonly elem: { readonly val: string | number } }[] }
  }[]
}
