import { setTimeout as delay } from 'node:timers/promises'
import type { RedisDialer } from '../../store/ingest/dial.ts'
import { type MasterConnection, MasterFinder } from '../../store/ingest/master-discovery.ts'
import type { PersistentAgentState } from '../identity/agent-state.ts'
import { refreshCertificatePins } from './certificate-pin-refresh.ts'

/** The delay between attempts is this fraction of the outage so far, so it adds at most that much to it. */
const RETRY_DELAY_FRACTION = 0.2
const MIN_RETRY_DELAY_MS = 8
export const MAX_RETRY_DELAY_MS = 1000
/** A shorter session does not end an outage, so an agent whose sessions keep failing backs off too. */
const MIN_STABLE_SESSION_MS = 500

interface MasterSearchDeps {
  readonly state: PersistentAgentState
  readonly port: number
  readonly dial: RedisDialer
  readonly signal: AbortSignal
  /** Called after each attempt that failed. Returns an additional delay in milliseconds, or 0. */
  onFailure(error: unknown): number
}

/** Searches for the master of an agent's current servers, with backoff, until it finds one. */
export class MasterSearch {
  private readonly deps: MasterSearchDeps
  private current: MasterFinder | undefined
  /** Searches the configured servers. It lasts for one search, so that slow replies count too. */
  private fallback: MasterFinder | undefined
  private outageStartedAt = performance.now()
  private foundAt: number | undefined
  private extraDelayMs = 0

  constructor(deps: MasterSearchDeps) {
    this.deps = deps
  }

  /** The finder for the current server list. It holds the standby connections. */
  get finder(): MasterFinder {
    const { state, port, dial } = this.deps
    if (this.current?.servers.join() !== state.servers.join()) {
      this.current?.close()
      this.current = new MasterFinder(state.servers, port, dial, () => state.isInCluster)
    }
    return this.current!
  }

  /** Retries until a master is found. Returns undefined only when the agent is stopped. */
  async find(): Promise<MasterConnection | undefined> {
    const { state, port, dial, signal } = this.deps
    if (this.foundAt !== undefined) {
      if (performance.now() - this.foundAt < MIN_STABLE_SESSION_MS) await this.backOff(0)
      else this.outageStartedAt = performance.now()
    }
    while (!signal.aborted) {
      const startedAt = performance.now()
      state.followLocalServer()
      const master = (await this.attempt(this.finder, true)) ?? (await this.findNewClusterMaster())
      this.foundAt = performance.now()
      if (master) {
        this.closeFallback()
        return master
      }
      if (signal.aborted || (await refreshCertificatePins(state.servers, state, dial, port))) continue
      await this.backOff(performance.now() - startedAt)
    }
    return undefined
  }

  close(): void {
    this.current?.close()
    this.closeFallback()
  }

  private closeFallback(): void {
    this.fallback?.close()
    this.fallback = undefined
  }

  private async attempt(finder: MasterFinder, isReported: boolean): Promise<MasterConnection | undefined> {
    const { signal, onFailure } = this.deps
    const { promise, resolve } = Promise.withResolvers<MasterConnection | undefined>()
    const onAbort = () => resolve(undefined)
    signal.addEventListener('abort', onAbort)
    finder.find().then(
      (master) => (signal.aborted ? master.redis.disconnect() : resolve(master)),
      (error: unknown) => {
        if (isReported && !signal.aborted) this.extraDelayMs = onFailure(error)
        resolve(undefined)
      },
    )
    return promise.finally(() => signal.removeEventListener('abort', onAbort))
  }

  /**
   * Looks for a cluster that the configured servers have formed since this agent last learned its servers, in
   * case the one it knows is gone. A standalone server is not accepted, because every one claims to be the
   * master. An agent that is already in a cluster skips this, so that a failover is not delayed by a replaced
   * server that is still in its configuration.
   */
  private async findNewClusterMaster(): Promise<MasterConnection | undefined> {
    const { state, port, dial, signal } = this.deps
    const { configuredServers: configured, servers: known, isInCluster } = state
    if (signal.aborted || isInCluster || configured.length < 2) return undefined
    if (configured.every((server) => known.includes(server))) return undefined
    this.fallback ??= new MasterFinder(configured, port, dial)
    return this.attempt(this.fallback, false)
  }

  /** @param attemptMs the duration of the last attempt; slow replies mean that the servers are overloaded */
  private async backOff(attemptMs: number): Promise<void> {
    const outageMs = performance.now() - this.outageStartedAt
    const delayMs = Math.max(MIN_RETRY_DELAY_MS, outageMs * RETRY_DELAY_FRACTION, attemptMs)
    const options = { signal: this.deps.signal }
    const totalMs = withJitter(Math.min(MAX_RETRY_DELAY_MS, delayMs)) + this.extraDelayMs
    this.extraDelayMs = 0
    await delay(totalMs, undefined, options).catch(() => {})
  }
}

/** Spreads out retries, so that the agents of a fabric do not all reconnect at the same instant. */
export const withJitter = (ms: number): number => ms * (0.5 + Math.random())
