import type { Redis } from 'ioredis'
import type { KeyHolder } from '../../../base/config/keyring.ts'
import { type ClusterSecrets, deriveSecrets } from '../../../base/config/secrets.ts'
import { errorMessage } from '../../../base/platform/log.ts'
import type { AuditEvent } from '../../../protocol/access/audit-events.ts'
import type { ClusterKeyReport } from '../../../protocol/cluster/cluster-key.ts'
import { controllerReasons } from '../../../protocol/messages/controller-reasons.ts'
import { applyCredentials, planCredentialChanges } from '../../redis/live-credentials.ts'
import { listRemovedServers } from '../decide/cluster-facts.ts'
import type { KeyAction, KeyDecision } from '../decide/key-rotation.ts'
import type { ControlDecisionInput } from '../decide/types.ts'
import type { LocalProbeResult } from '../observe/local-probe.ts'
import type { ClusterKeyStore } from './cluster-key-store.ts'
import { type ActionDeps, requireAddressDependency } from './deps.ts'
import {
  activateNextKey,
  addNextKey,
  describeKeyring,
  dropPreviousKey,
  markRequested,
  recordHolders,
  toLocalKeyring,
} from './keyring-changes.ts'

interface KeyRotatorDeps
  extends Pick<ActionDeps, 'clock' | 'randomHex' | 'local' | 'state' | 'peers' | 'log'> {
  readonly keys: ClusterKeyStore
  evict(removedServers: readonly string[]): Promise<void>
  audit(event: AuditEvent): void
}

/** A password that was changed by hand fails only at the next login, which may be in a failover. */
const VERIFY_INTERVAL_MS = 10_000
const SYSTEM_EVENT = { user: 'netq', source: 'system', result: 'succeeded' } as const

type Service = 'redis' | 'sentinel'
type RunningServices = { readonly [S in Service]?: LocalProbeResult[S] | undefined }

/**
 * Observes and executes this server's part of a key rotation. The keyring on disk holds the progress, and the
 * running processes are compared with it, so any step may be interrupted or repeated. Failures are reported
 * instead of thrown, because they must not hold up the rest of the control loop.
 */
export class KeyRotator {
  private readonly deps: KeyRotatorDeps
  /** The secrets that the process behind each connection is known to have. Saves six commands a report. */
  private verified = new WeakMap<Redis, { readonly secrets: ClusterSecrets; readonly until: number }>()
  private problem: string | undefined

  constructor(deps: KeyRotatorDeps) {
    this.deps = deps
  }

  async report(running: RunningServices): Promise<ClusterKeyReport> {
    const { keyring, secrets } = this.deps.keys
    const unapplied: Service[] = []
    for (const service of listServices(running))
      if (!(await this.hasCredentials(service, secrets).catch(() => false))) unapplied.push(service)
    const problem = this.problem === undefined ? {} : { problem: this.problem }
    return { ...describeKeyring(keyring, this.listMembers()), unapplied, ...problem }
  }

  /** Asks for a rotation, which survives restarts. @returns the serial of the key that will be replaced */
  request(): number {
    const { keys } = this.deps
    keys.update(markRequested(keys.keyring))
    return (keys.keyring.next ?? keys.keyring.active).serial
  }

  /** Records who may know the keys. Runs before each action, so that no server list is missed. */
  recordHolders({ mine }: ControlDecisionInput): void {
    const { keys, state } = this.deps
    if (!state.desired?.formed) return
    const { order } = state.desired
    const members = this.listMembers().filter(({ fingerprint }) => fingerprint !== undefined)
    const removedServers = listRemovedServers(mine.sentinel, order)
    const keyring = recordHolders(keys.keyring, members, removedServers)
    try {
      if (keyring !== keys.keyring) keys.update(keyring)
    } catch (error) {
      this.recordProblem(error)
    }
  }

  /** @returns whether a step was completed */
  async execute(decision: KeyDecision | undefined, view: ControlDecisionInput): Promise<boolean> {
    if (!decision) {
      this.problem = undefined
      return false
    }
    const { log, peers } = this.deps
    try {
      await this.runStep(decision.action, view.mine)
    } catch (error) {
      this.recordProblem(error)
      return false
    }
    this.problem = undefined
    log.info(`${decision.action.do}: ${controllerReasons.format(decision.reason)}`)
    for (const { server } of this.listMembers()) void peers?.wakeUp(server).catch(() => {})
    return true
  }

  private async runStep(action: KeyAction, running: RunningServices): Promise<void> {
    const { keys } = this.deps
    if (action.do === 'drop-key') return this.dropPreviousKey(running)
    if (action.do === 'create-key') await this.createKey(action.exposedTo)
    else if (action.do === 'fetch-key') await this.fetchKey(action.from)
    else if (action.do === 'use-key') keys.update(activateNextKey(keys.keyring))
    await this.apply(running, keys.secrets, false)
  }

  private async createKey(exposedTo: readonly string[]): Promise<void> {
    const { keys, clock, randomHex, evict, audit } = this.deps
    await evict(exposedTo.filter((ip) => !this.listMembers().some(({ server }) => server === ip)))
    keys.update(addNextKey(keys.keyring, randomHex(32), clock.now()))
    const cause = exposedTo.length > 0 ? { formerMembers: exposedTo.join(' ') } : { requested: true }
    audit({ ...SYSTEM_EVENT, action: 'key rotation start', arguments: cause })
  }

  private async fetchKey(from: string): Promise<void> {
    const { keys, peers } = this.deps
    const { key, keyring } = await requireAddressDependency(peers).clusterKey(from)
    if (key !== keys.secrets.firstKey) throw new Error(`${from} sent the key of another cluster`)
    keys.update(toLocalKeyring(keyring, keys.keyring))
  }

  /** The keyring changes last: until then, an interruption repeats the step and so closes the connections. */
  private async dropPreviousKey(running: RunningServices): Promise<void> {
    const { keys, audit } = this.deps
    await this.apply(running, deriveSecrets(keys.secrets.firstKey, dropPreviousKey(keys.keyring)), true)
    keys.update(dropPreviousKey(keys.keyring))
    const { id, serial } = describeKeyring(keys.keyring, [])
    audit({ ...SYSTEM_EVENT, action: 'key rotation end', arguments: { key: id, rotations: serial } })
  }

  private async apply(
    running: RunningServices,
    secrets: ClusterSecrets,
    disconnects: boolean,
  ): Promise<void> {
    const { local } = this.deps
    try {
      for (const service of listServices(running)) {
        const admin = await (service === 'redis' ? local.redisWithLongTimeout() : local.sentinel())
        await applyCredentials(service, admin, secrets, disconnects)
      }
    } finally {
      this.verified = new WeakMap()
    }
  }

  private async hasCredentials(service: Service, secrets: ClusterSecrets): Promise<boolean> {
    const { verified } = this
    const admin = await this.deps.local[service]()
    const known = verified.get(admin)
    const now = this.deps.clock.monotonicNow()
    if (known?.secrets === secrets) {
      if (now < known.until) return true
      verified.set(admin, { secrets, until: now + VERIFY_INTERVAL_MS })
      // In the background, so that a busy Redis neither delays the report nor looks changed.
      planCredentialChanges(service, admin, secrets).then(
        ({ commands }) => commands.length > 0 && verified.delete(admin),
        () => {},
      )
      return true
    }
    if ((await planCredentialChanges(service, admin, secrets)).commands.length > 0) return false
    verified.set(admin, { secrets, until: now + VERIFY_INTERVAL_MS })
    return true
  }

  /** Lists the other members, each with its pinned fingerprint if it has one yet. */
  private listMembers(): KeyHolder[] {
    const { state, local } = this.deps
    const others = state.desired?.formed ? state.desired.order.filter((ip) => ip !== local.address) : []
    return others.map((server) => {
      const fingerprint = state.pin(server)
      return fingerprint === undefined ? { server } : { server, fingerprint }
    })
  }

  private recordProblem(error: unknown): void {
    const problem = errorMessage(error)
    if (problem !== this.problem) this.deps.log.warning(`cannot update the cluster key: ${problem}`)
    this.problem = problem
  }
}

/** Lists the processes that respond. */
function listServices(running: RunningServices): Service[] {
  return (['redis', 'sentinel'] as const).filter((service) => running[service] !== undefined)
}
