import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import {
  MAX_THROTTLED_ADDRESSES,
  type PolicingStatus,
  type RedisProcess,
} from '../../model/cluster/connections.ts'
import { readServiceAccount, readUserName } from '../../platform/accounts.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import { pluralize } from '../../text/format/plural.ts'
import { LATE_S, MOST, portsOfAll, rules } from './nft-rules.ts'

/** Between two looks at how soon Redis and the Sentinel answer, and at whom the rules hold back; in ms. */
const LOOK_MS = 250
const LIST_MS = 2000
/** Where the kernel does not do it, it is asked again after so long, in milliseconds. */
const TRY_AGAIN_MS = 600_000
const ANSWER_MS = 5000
const LOOPBACK = '127.0.0.1'
/** Who else is held back is logged after so long, in milliseconds: an attacker may have many addresses. */
const TELL_AGAIN_MS = 10_000

/**
 * Has the kernel police what each address sends to Redis and the Sentinel here, as a switch polices its
 * control plane. Neither of them has a limit of time: 50 connections that ask as fast as they are answered
 * stopped all writes for as long as they did (15 s of 15, measured).
 */
export class StorePolicing {
  private readonly late: () => readonly RedisProcess[]
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly exempt: () => readonly string[]
  private readonly log: Log
  private readonly table: string
  private readonly program: string
  private nft: Nft | undefined
  private exempted = ''
  private state: PolicingStatus = { held: [] }
  private held: readonly Held[] = []
  private toldAt = Number.NEGATIVE_INFINITY
  private listedAt = Number.NEGATIVE_INFINITY
  private strictAt = Number.NEGATIVE_INFINITY

  /**
   * @param members the servers' own addresses, which are not policed
   * @param late which of the two answer late now (server/ratelimit/connection-limiter.ts)
   */
  constructor(
    paths: Paths,
    address: string | undefined,
    members: () => readonly string[],
    late: () => readonly RedisProcess[],
    log: Log,
    program = 'nft',
  ) {
    this.paths = paths
    this.late = late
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
  async look(): Promise<number> {
    try {
      this.beStrict(this.late())
      if (performance.now() - this.listedAt < LIST_MS) return LOOK_MS
      this.listedAt = performance.now()
      const held = await this.heldBack()
      this.tell(held.filter(({ name }) => this.held.every((before) => before.name !== name)))
      this.held = held
      this.state = { held: [...new Set(held.map(({ ip }) => ip))].slice(0, MAX_THROTTLED_ADDRESSES) }
      return LOOK_MS
    } catch (error) {
      this.stop()
      const off = errorMessage(error)
      if (off !== this.state.off)
        // Most containers may not: that is how they are, and nothing that went wrong.
        this.log.info(`what an address may send to Redis and the Sentinel here is not limited: ${off}`)
      this.state = { held: [], off }
      return TRY_AGAIN_MS
    }
  }

  /** Ends the rules, too. */
  stop(): void {
    this.nft?.end()
    this.nft = undefined
  }

  /** The rules are stricter with those that send too much while one of these answers late. */
  private beStrict(late: readonly RedisProcess[]): void {
    if (late.length === 0 || performance.now() - this.strictAt < LATE_S * 1000) return
    this.strictAt = performance.now()
    this.nft?.say(`add element ip ${this.table} late { ${portsOfAll(...late)} }`)
  }

  /** @param more those that were not held back before */
  private tell([first, ...more]: readonly Held[]): void {
    if (first === undefined || performance.now() - this.toldAt < TELL_AGAIN_MS) return
    this.toldAt = performance.now()
    const { name, most } = first
    const who = more.length === 0 ? `${name} sends` : `${name} and ${pluralize(more.length, 'other')} send`
    this.log.warning(`${who} Redis or a Sentinel more than ${most} a second: slowed down to that`)
  }

  private async heldBack(): Promise<readonly Held[]> {
    if (!this.nft?.running) {
      this.nft = new Nft(this.program)
      const services = readServiceAccount(this.paths)?.uid
      this.nft.say(rules(this.table, this.address, services === undefined ? '0' : `0, ${services}`))
      this.exempted = ''
    }
    const exempt = [...new Set(this.exempt())].join(', ')
    if (exempt !== this.exempted)
      this.nft.say(`flush set ip ${this.table} exempt; add element ip ${this.table} exempt { ${exempt} }`)
    this.exempted = exempt
    const [addresses, users] = [await this.listed(this.nft, 'held'), await this.listed(this.nft, 'user_held')]
    return [
      ...addresses.map((ip) => ({ ip: String(ip), name: String(ip), most: MOST.ofAddress })),
      ...users.map((uid) => ({
        ip: this.address ?? LOOPBACK,
        name: `${readUserName(Number(uid), this.paths)}, a user of this server,`,
        most: MOST.ofUser,
      })),
    ]
  }

  private async listed(nft: Nft, set: string): Promise<readonly (string | number)[]> {
    const { nftables } = JSON.parse(await nft.ask(`list set ip ${this.table} ${set}`)) as Listed
    return nftables.flatMap((one) => one.set?.elem ?? []).map(({ elem }) => elem.val)
  }
}

/** Who is held back: an address, or a user of this server, who has its address. */
interface Held {
  readonly ip: string
  readonly name: string
  /** What that may send, in words. */
  readonly most: string
}

/** What `nft -j list set` prints. */
interface Listed {
  readonly nftables: readonly {
    readonly set?: { readonly elem?: { readonly elem: { readonly val: string | number } }[] }
  }[]
}

/** One nft that takes commands until it is ended, or with whoever has started it. */
class Nft {
  private readonly child: ChildProcessWithoutNullStreams
  private readonly ended: Promise<never>
  private said = ''
  running = true

  constructor(program: string) {
    // It keeps a history of what was typed, at home.
    const path = `${process.env.PATH}:/usr/sbin:/sbin`
    this.child = spawn(program, ['--json', '--interactive'], { env: { PATH: path, HOME: '/dev/null' } })
    // It says at once what it cannot do, and goes on.
    this.ended = new Promise((_, reject) => {
      const end = (why: string) => {
        this.running = false
        reject(new Error(why))
      }
      this.child.stderr.setEncoding('utf8').on('data', (text: string) => end(text.split('\n')[0]!))
      this.child.on('error', (error) => end(errorMessage(error)))
      this.child.on('exit', () => end('nft has ended'))
    })
    this.ended.catch(() => {})
    this.child.stdin.on('error', () => {})
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.said += text
    })
  }

  say(command: string): void {
    this.child.stdin.write(`${command}\n`)
  }

  /** @returns the line that it answers */
  async ask(command: string): Promise<string> {
    this.said = ''
    this.say(command)
    const { stdout } = this.child
    const answered = new Promise<string>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error('nft does not answer')), ANSWER_MS)
      const look = () => {
        if (!this.said.endsWith('\n')) return
        clearTimeout(timer)
        stdout.off('data', look)
        resolve(this.said)
      }
      stdout.on('data', look)
    })
    answered.catch(() => {})
    return Promise.race([answered, this.ended])
  }

  end(): void {
    this.running = false
    this.child.stdin.end()
  }
}
