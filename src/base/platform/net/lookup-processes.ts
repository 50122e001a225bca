import { isIP } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { succeeds } from '../../attempt.ts'
import { spawnProcess } from '../native/spawn.ts'

/** Part of the C library. It calls getaddrinfo, and unlike a thread it can be killed. */
const GETENT = '/usr/bin/getent'
const EXIT_NO_ADDRESS = 2

const PROCESS_TIMEOUT_MS = 30_000
const MAX_PROCESSES = 128
/** Keeps a burst off the event loop, and gives each process half a second before a newer one replaces it. */
const START_SPACING_MS = 4

/** A lookup ended without an answer: it timed out, had to make room, or could not be started. */
const NO_ANSWER = undefined

/** The addresses in the system's order of preference. The list is empty if the system found none. */
type LookupOutcome = readonly string[] | typeof NO_ANSWER

interface Lookup {
  readonly name: string
  /** Ends the lookup without an answer. */
  readonly stop: AbortController
  readonly resolve: (outcome: LookupOutcome) => void
}

/**
 * Resolves each name in a process of its own. A new lookup never waits for one that hangs: the newest starts
 * first, and at the limit it replaces the oldest.
 */
export class LookupProcesses {
  /** Both sets are ordered from oldest to newest. */
  private readonly waiting = new Set<Lookup>()
  private readonly running = new Set<Lookup>()
  private isStarting = false

  /** Never rejects. */
  lookUp(name: string): Promise<LookupOutcome> {
    const { promise, resolve } = Promise.withResolvers<LookupOutcome>()
    const lookup = { name, stop: new AbortController(), resolve }
    const timer = setTimeout(() => this.cancel(lookup), PROCESS_TIMEOUT_MS)
    this.waiting.add(lookup)
    if (!this.isStarting) void this.startWaiting()
    return promise.finally(() => clearTimeout(timer))
  }

  private async startWaiting(): Promise<void> {
    this.isStarting = true
    while (this.waiting.size > 0) {
      const newest = [...this.waiting].at(-1)!
      const [oldest] = this.running
      if (this.running.size >= MAX_PROCESSES) this.cancel(oldest!)
      this.waiting.delete(newest)
      void this.run(newest)
      await delay(START_SPACING_MS)
    }
    this.isStarting = false
  }

  private async run(lookup: Lookup): Promise<void> {
    this.running.add(lookup)
    lookup.resolve(await runGetent(lookup.name, lookup.stop.signal).catch(() => NO_ANSWER))
    this.running.delete(lookup)
  }

  private cancel(lookup: Lookup): void {
    this.waiting.delete(lookup)
    this.running.delete(lookup)
    lookup.stop.abort()
    lookup.resolve(NO_ANSWER)
  }
}

async function runGetent(name: string, stop: AbortSignal): Promise<LookupOutcome> {
  const child = await spawnProcess([GETENT, 'ahosts', '--', name], process.env)
  if (!child) return NO_ANSWER
  const kill = () => succeeds(() => process.kill(child.pid, 'SIGKILL'))
  if (stop.aborted) kill()
  stop.addEventListener('abort', kill)
  child.stderr.resume()
  const [output, { status, killedBy }] = await Promise.all([text(child.stdout), child.exited])
  const hasAnswer = killedBy === undefined && (status === 0 || status === EXIT_NO_ADDRESS)
  return hasAnswer ? parseAddresses(output) : NO_ANSWER
}

/** Each address starts one line per socket type. A host with only IPv6 gets IPv4 addresses in mapped form. */
function parseAddresses(output: string): string[] {
  const words = output.match(/^\S+/gm) ?? []
  const addresses = words.map((word) => word.replace(/^::ffff:(?=.*\.)/, ''))
  return [...new Set(addresses)].filter((address) => isIP(address) !== 0)
}
