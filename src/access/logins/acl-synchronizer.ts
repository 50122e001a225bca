import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../base/config/secrets.ts'
import {
  buildAgentAcl,
  buildPollerAcl,
  DEFAULT_USER_ACL,
  listPasswordHashes,
} from '../../cluster/redis/acl.ts'
import { readUser } from '../../cluster/redis/live-credentials.ts'
import { AGENT_USER_PREFIX } from '../../protocol/access/agent-login.ts'
import { POLLER_USER } from '../../store/client/constants.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readLoginRevision, readLogins } from '../../store/settings/logins.ts'

const RETRY_INTERVAL_MS = 500
/** Redis needs 0.2 ms to create and save a user, and serves no client meanwhile. */
const MAX_USERS_PER_STEP = 200
const STEP_PAUSE_MS = 20

interface AclSynchronizerDeps {
  openAdmin(): Promise<Redis>
  secrets(): ClusterSecrets
}

/**
 * Lists a user's passwords and read-only keys. Redis keeps its users through an upgrade, which may add keys.
 */
const identifyUser = (rules: readonly string[]) =>
  rules
    .filter((rule) => /^(#|%R~)/.test(rule))
    .sort()
    .join()

/** Keeps the users of the local Redis in line with the logins in its data. */
export class AclSynchronizer {
  private readonly deps: AclSynchronizerDeps
  /** The inputs that the process behind each connection was last brought in line with. */
  private readonly applied = new WeakMap<Redis, string>()
  private isUnsaved = false

  constructor(deps: AclSynchronizerDeps) {
    this.deps = deps
  }

  /** Returns the delay until the next poll, in milliseconds. */
  async poll(): Promise<number> {
    const secrets = this.deps.secrets()
    // The control loop reports a Redis that is down or loading, and enables its default user.
    const observed = await this.observe(secrets).catch(() => undefined)
    if (!observed) return RETRY_INTERVAL_MS
    const { store, revision, isOpen } = observed
    const { redis } = store
    const inputs = [revision, ...listPasswordHashes(secrets, 'poller')].join()
    if (
      this.applied.get(redis) !== inputs &&
      (await this.updateUsers(redis, await listWantedUsers(store, secrets)))
    )
      this.applied.set(redis, inputs)
    if (isOpen) await this.restrictDefaultUser(redis)
    if (this.isUnsaved) {
      // systemd can restart Redis from its file, which must not bring back a revoked user. Redis also caches
      // the text of each user now, instead of during the rewrite of a failover.
      await redis.call('CONFIG', 'REWRITE')
      this.isUnsaved = false
    }
    return this.applied.get(redis) === inputs ? Infinity : STEP_PAUSE_MS
  }

  private async observe({ prefix }: ClusterSecrets) {
    const store = { redis: await this.deps.openAdmin(), keys: buildStoreKeys(prefix) }
    const [revision, user] = await Promise.all([readLoginRevision(store), readUser(store.redis, 'default')])
    return user.flags?.includes('off') ? undefined : { store, revision, isOpen: Boolean(user.keys) }
  }

  /** Redis keeps running through an upgrade, with the rights that it was given before. */
  private async restrictDefaultUser(redis: Redis): Promise<void> {
    this.isUnsaved = true
    await runCommands(redis, [
      ['ACL', 'SETUSER', 'default', ...DEFAULT_USER_ACL],
      // An idle agent would otherwise keep a session whose heartbeats are refused.
      ['CLIENT', 'KILL', 'USER', 'default'],
    ])
  }

  /**
   * Deleting a user closes its connections, so a changed one is deleted too. Returns false if some remain.
   */
  private async updateUsers(redis: Redis, wanted: ReadonlyMap<string, string[]>): Promise<boolean> {
    const actual = new Map<string, string>()
    for (const line of (await redis.call('ACL', 'LIST')) as string[]) {
      const [, name = '', ...rules] = line.split(' (')[0]!.split(' ')
      if (name === POLLER_USER || name.startsWith(AGENT_USER_PREFIX)) actual.set(name, identifyUser(rules))
    }
    const changed = [...new Set([...actual.keys(), ...wanted.keys()])].filter(
      (name) => actual.get(name) !== identifyUser(wanted.get(name) ?? []),
    )
    if (changed.length === 0) return true
    const commands: string[][] = []
    for (const name of changed.slice(0, MAX_USERS_PER_STEP)) {
      if (actual.has(name)) commands.push(['ACL', 'DELUSER', name])
      if (wanted.has(name)) commands.push(['ACL', 'SETUSER', name, ...wanted.get(name)!])
    }
    this.isUnsaved = true
    await runCommands(redis, commands)
    return changed.length <= MAX_USERS_PER_STEP
  }
}

/** Uses no transaction, because a Redis whose memory is full refuses to queue any command. */
async function runCommands(redis: Redis, commands: readonly string[][]): Promise<void> {
  const pipeline = redis.pipeline()
  for (const [name, ...args] of commands) pipeline.call(name!, ...args)
  for (const [error] of (await pipeline.exec()) ?? []) if (error) throw error
}

/** Returns the ACL rules by user name. */
async function listWantedUsers(store: StoreHandle, secrets: ClusterSecrets): Promise<Map<string, string[]>> {
  const { prefix } = secrets
  const users = new Map([[POLLER_USER, buildPollerAcl(prefix, listPasswordHashes(secrets, 'poller'))]])
  for (const [host, { passwordHash }] of await readLogins(store))
    users.set(AGENT_USER_PREFIX + host, buildAgentAcl(prefix, host, passwordHash))
  return users
}
