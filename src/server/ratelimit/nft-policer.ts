import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import {
  MAX_THROTTLED_ADDRESSES,
  type PolicingStatus,
  type RedisProcess,
} from '../../model/cluster/connections.ts'
import { readServiceAccount, readUserName } from '../../platform/accounts.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import { pluralize } from '../../text/format/prose.ts'
import { formatStorePorts, rules, STORE_RATE_LIMIT_TEXT, STRICT_PERIOD_SECONDS } from './nft-rules.ts'

/** Between two looks at how soon Redis and the Sentinel answer, and at whom the rules hold back; in ms. */
const POLL_INTERVAL_MS = 250
const LIST_INTERVAL_MS = 2000
/** Where the kernel does not do it, it is asked again after so long, in milliseconds. */
const RETRY_INTERVAL_MS = 600_000
const NFT_TIMEOUT_MS = 5000
const LOOPBACK = '127.0.0.1'
/** Who else is held back is logged after so long, in milliseconds: an attacker may have many addresses. */
const LOG_INTERVAL_MS = 10_000

/**
 * Has the kernel police what each address sends to Redis and the Sentinel here, as a switch polices its
 * control plane. Neither of them has a limit of time: 50 connections that ask as fast as they are answered
 * stopped all writes for as long as they did (15 s of 15, measured).
 */
export class NftPolicer {
  private readonly slowPrograms: () => readonly RedisProcess[]
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly exempt: () => readonly string[]
  private readonly log: Log
  private readonly table: string
  private readonly program: string
  private nft: NftProcess | undefined
  private exempted = ''
  private state: PolicingStatus = { held: [] }
  private held: readonly ThrottledSource[] = []
  private loggedAt = Number.NEGATIVE_INFINITY
  private listedAt = Number.NEGATIVE_INFINITY
  private strictAt = Number.NEGATIVE_INFINITY

  /**
   * @param members the servers' own addresses, which are not policed
   * @param slowPrograms which of the two answer late now (server/ratelimit/connection-limiter.ts)
   */
  constructor(
    paths: Paths,
    address: string | undefined,
    members: () => readonly string[],
    slowPrograms: () => readonly RedisProcess[],
    log: Log,
    program = 'nft',
  ) {
    this.paths = paths
    this.slowPrograms = slowPrograms
    this.address = address
    this.program = program
    this.exempt = () => [LOOPBACK, ...members()]
    this.log = log
    this.table = address === undefined ? 'netq' : `netq_${address}`
  }

  /** Whom the kernel holds back now, or why it polices nobody. */
  get policed(): PolicingStatus {
    return this.state
  }

  /**
   * Writes the rules where they are not, and looks whom they hold back.
   * @returns when to look again, in milliseconds
   */
  async poll(): Promise<number> {
    try {
      this.tightenLimits(this.slowPrograms())
      if (performance.now() - this.listedAt < LIST_INTERVAL_MS) return POLL_INTERVAL_MS
      this.listedAt = performance.now()
      const held = await this.readThrottled()
      this.logThrottled(held.filter(({ name }) => this.held.every((previous) => previous.name !== name)))
      this.held = held
      this.state = { held: [...new Set(held.map(({ ip }) => ip))].slice(0, MAX_THROTTLED_ADDRESSES) }
      return POLL_INTERVAL_MS
    } catch (error) {
      this.stop()
      const off = errorMessage(error)
      if (off !== this.state.off)
        // Most containers may not: that is how they are, and nothing that went wrong.
        this.log.info(`per-address rate limiting for Redis and Sentinel is disabled: ${off}`)
      this.state = { held: [], off }
      return RETRY_INTERVAL_MS
    }
  }

  /** Ends the rules, too. */
  stop(): void {
    this.nft?.end()
    this.nft = undefined
  }

  /** The rules are stricter with those that send too much while one of these answers late. */
  private tightenLimits(slowPrograms: readonly RedisProcess[]): void {
    if (slowPrograms.length === 0 || performance.now() - this.strictAt < STRICT_PERIOD_SECONDS * 1000) return
    this.strictAt = performance.now()
    this.nft?.send(`add element ip ${this.table} late { ${formatStorePorts(...slowPrograms)} }`)
  }

  /** @param more those that were not held back before */
  private logThrottled([first, ...others]: readonly ThrottledSource[]): void {
    if (first === undefined || performance.now() - this.loggedAt < LOG_INTERVAL_MS) return
    this.loggedAt = performance.now()
    const { name, limit } = first
    const subject = others.length === 0 ? name : `${name} and ${pluralize(others.length, 'other')}`
    this.log.warning(`throttling ${subject}: traffic to Redis or Sentinel exceeds ${limit} per second`)
  }

  private async readThrottled(): Promise<readonly ThrottledSource[]> {
    if (!this.nft?.running) {
      this.nft = new NftProcess(this.program)
      const services = readServiceAccount(this.paths)?.uid
      this.nft.send(rules(this.table, this.address, services === undefined ? '0' : `0, ${services}`))
      this.exempted = ''
    }
    const exempt = [...new Set(this.exempt())].join(', ')
    if (exempt !== this.exempted)
      this.nft.send(`flush set ip ${this.table} exempt; add element ip ${this.table} exempt { ${exempt} }`)
    this.exempted = exempt
    const [addresses, users] = [
      await this.listSet(this.nft, 'held'),
      await this.listSet(this.nft, 'user_held'),
    ]
    return [
      ...addresses.map((ip) => ({
        ip: String(ip),
        name: String(ip),
        limit: STORE_RATE_LIMIT_TEXT.perAddress,
      })),
      ...users.map((uid) => ({
        ip: this.address ?? LOOPBACK,
        name: `local user ${readUserName(Number(uid), this.paths)}`,
        limit: STORE_RATE_LIMIT_TEXT.perUser,
      })),
    ]
  }

  private async listSet(nft: NftProcess, set: string): Promise<readonly (string | number)[]> {
    const { nftables } = JSON.parse(await nft.request(`list set ip ${this.table} ${set}`)) as NftSetListing
    return nftables.flatMap((entry) => entry.set?.elem ?? []).map(({ elem }) => elem.val)
  }
}

/** Who is held back: an address, or a user of this server, who has its address. */
interface ThrottledSource {
  readonly ip: string
  readonly name: string
  /** What that may send, in words. */
  readonly limit: string
}

/** What `nft -j list set` prints. */
interface NftSetListing {
  readonly nftables: readonly {
    readonly set?: { readonly elem?: { readonly elem: { readonly val: string | number } }[] }
  }[]
}

/** One nft that takes commands until it is ended, or with whoever has started it. */
class NftProcess {
  private readonly child: ChildProcessWithoutNullStreams
  private readonly ended: Promise<never>
  private output = ''
  running = true

  constructor(program: string) {
    // It keeps a history of what was typed, at home.
    const path = `${process.env.PATH}:/usr/sbin:/sbin`
    this.child = spawn(program, ['--json', '--interactive'], { env: { PATH: path, HOME: '/dev/null' } })
    // It says at once what it cannot do, and goes on.
    this.ended = new Promise((_, reject) => {
      const end = (reason: string) => {
        this.running = false
        reject(new Error(reason))
      }
      this.child.stderr.setEncoding('utf8').on('data', (text: string) => end(text.split('\n')[0]!))
      this.child.on('error', (error) => end(errorMessage(error)))
      this.child.on('exit', () => end('nft exited'))
    })
    this.ended.catch(() => {})
    this.child.stdin.on('error', () => {})
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.output += text
    })
  }

  send(command: string): void {
    this.child.stdin.write(`${command}\n`)
  }

  /** @returns the line that it answers */
  async request(command: string): Promise<string> {
    this.output = ''
    this.send(command)
    const { stdout } = this.child
    const response = new Promise<string>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error('nft did not respond')), NFT_TIMEOUT_MS)
      const onData = () => {
        if (!this.output.endsWith('\n')) return
        clearTimeout(timer)
        stdout.off('data', onData)
        resolve(this.output)
      }
      stdout.on('data', onData)
    })
    response.catch(() => {})
    return Promise.race([response, this.ended])
  }

  end(): void {
    this.running = false
    this.child.stdin.end()
  }
}
