import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../base/config/secrets.ts'
import { listClients } from '../../store/client/client-list.ts'
import {
  NOTIFIER_USER,
  READER_USER,
  REPLICA_USER,
  SENTINEL_MASTER_NAME,
  SENTINEL_USER,
} from '../../store/client/constants.ts'
import { listPasswordHashes } from './acl.ts'

/* Reads and changes the credentials of a running Redis or Sentinel. */

/** A replica reconnects at once. This only bounds the delay of the master's heartbeat. */
const REPLICA_RECONNECT_TIMEOUT_MS = 400

type Command = readonly [string, ...string[]]

const PASSWORD_BY_USER = {
  [READER_USER]: 'reader',
  [NOTIFIER_USER]: 'notifier',
  [REPLICA_USER]: 'replica',
  [SENTINEL_USER]: 'sentinel',
} as const
type KeyedUser = keyof typeof PASSWORD_BY_USER

/** The changes that would give a process the credentials of the keyring. */
export interface CredentialChanges {
  readonly commands: readonly Command[]
  /** True if a password would be removed. */
  readonly revokes: boolean
}

export async function planCredentialChanges(
  service: 'redis' | 'sentinel',
  admin: Redis,
  secrets: ClusterSecrets,
): Promise<CredentialChanges> {
  const users =
    service === 'redis' ? (Object.keys(PASSWORD_BY_USER) as KeyedUser[]) : ([SENTINEL_USER] as const)
  const commands: Command[] = []
  let revokes = false
  for (const user of users) {
    const actual = (await readUser(admin, user)).passwords ?? []
    const wanted = listPasswordHashes(secrets, PASSWORD_BY_USER[user])
    if (actual.toSorted().join() === wanted.toSorted().join()) continue
    commands.push(['ACL', 'SETUSER', user, 'resetpass', ...wanted.map((hash) => `#${hash}`)])
    revokes ||= actual.some((hash) => !wanted.includes(hash))
  }
  const others = await (service === 'redis' ? planRedisChanges : planSentinelChanges)(admin, secrets)
  return { commands: [...commands, ...others], revokes }
}

async function planRedisChanges(admin: Redis, secrets: ClusterSecrets): Promise<Command[]> {
  const [, masterauth] = (await admin.config('GET', 'masterauth')) as string[]
  return masterauth === secrets.replica ? [] : [['CONFIG', 'SET', 'masterauth', secrets.replica]]
}

/** Setting a password makes Sentinel reconnect. Only `sentinel-pass` can be read back, so it is set last. */
async function planSentinelChanges(admin: Redis, { sentinel }: ClusterSecrets): Promise<Command[]> {
  const [, password] = (await admin.call('SENTINEL', 'CONFIG', 'GET', 'sentinel-pass')) as string[]
  if (password === sentinel) return []
  return [
    ['SENTINEL', 'SET', SENTINEL_MASTER_NAME, 'auth-pass', sentinel],
    ['SENTINEL', 'CONFIG', 'SET', 'sentinel-pass', sentinel],
  ]
}

/**
 * Gives a process the credentials of `secrets`. If that removes a password, it closes the connections that
 * may have used it.
 * @param disconnects close them even if the password is already gone, after an interrupted attempt
 */
export async function applyCredentials(
  service: 'redis' | 'sentinel',
  admin: Redis,
  secrets: ClusterSecrets,
  disconnects: boolean,
): Promise<void> {
  const { commands, revokes } = await planCredentialChanges(service, admin, secrets)
  for (const command of commands) await admin.call(...command)
  // systemd can restart Redis from its file without cts-auth, which must not bring back a revoked password.
  if (service === 'redis' && (commands.length > 0 || disconnects)) await admin.call('CONFIG', 'REWRITE')
  if (!revokes && !disconnects) return
  // Redis does not record which password a connection used. Members reconnect at once with the new one.
  await admin.call('CLIENT', 'KILL', 'USER', SENTINEL_USER)
  if (service === 'sentinel') return void (await admin.call('SENTINEL', 'FLUSHCONFIG'))
  await disconnectRemoteClients(admin)
}

/** Spares the unix socket: its clients can read the new passwords, and may be in a query or a backup. */
async function disconnectRemoteClients(admin: Redis): Promise<void> {
  const clients = (await listClients(admin)).filter(
    ({ user, isUnixSocket }) => [READER_USER, NOTIFIER_USER, REPLICA_USER].includes(user) && !isUnixSocket,
  )
  // A master without replicas rejects writes, so one stays connected until the other is back.
  const [last, ...otherReplicas] = clients.filter(({ isReplica }) => isReplica)
  for (const client of clients) if (client !== last) await admin.call('CLIENT', 'KILL', 'ID', client.id)
  if (!last) return
  if (otherReplicas.length > 0 && ((await admin.call('ROLE')) as string[])[0] === 'master')
    await admin.call('WAIT', 2, REPLICA_RECONNECT_TIMEOUT_MS)
  await admin.call('CLIENT', 'KILL', 'ID', last.id)
}

export async function readUser(
  admin: Redis,
  user: string,
): Promise<{ flags?: string[]; passwords?: string[]; keys?: string; commands?: string }> {
  const reply = ((await admin.call('ACL', 'GETUSER', user)) ?? []) as unknown[]
  return Object.fromEntries(reply.flatMap((name, i) => (i % 2 === 0 ? [[name, reply[i + 1]]] : [])))
}
