import { spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { Redis } from 'ioredis'
import { endChild } from '../../lab/util/child.ts'
import { AclSynchronizer } from '../../src/access/logins/acl-synchronizer.ts'
import { grantLogins } from '../../src/access/logins/login-requests.ts'
import { derivePollerPassword, deriveSecrets } from '../../src/base/config/secrets.ts'
import { type InstallPaths, resolvePaths } from '../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../src/cluster/pki/identity.ts'
import { ensureRedisCertificate } from '../../src/cluster/pki/service-certificates.ts'
import { DEFAULT_USER_ACL } from '../../src/cluster/redis/acl.ts'
import { formatRedisConfig } from '../../src/cluster/redis/config.ts'
import { NotifierStore } from '../../src/notifier/store/notifier-store.ts'
import {
  ADMIN_USER,
  NOTIFIER_USER,
  POLLER_USER,
  READER_USER,
  REDIS_PORT,
} from '../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { loadLuaLibrary } from '../../src/store/client/lua-library.ts'
import { LocalStoreReader } from '../../src/store/read/reader.ts'
import { freshAddresses } from './addresses.ts'
import { connect } from './connection.ts'
import { until } from './until.ts'

const LOGIN_POLL_INTERVAL_MS = 100

/**
 * Starts a real Redis with the ACL users and Lua library of a standalone telemetry server.
 * @param grantsLogins false leaves it to the test to call `serveLogins`
 */
export async function startStore({ grantsLogins = true } = {}) {
  const root = mkdtempSync(join(tmpdir(), 'st-'))
  const paths = {
    ...resolvePaths(root),
    redisData: root,
    logs: { ...resolvePaths(root).logs, redis: join(root, 'redis.log') },
    redisSocket: join(root, 'redis.sock'),
  }
  const secrets = deriveSecrets('ab'.repeat(32))
  const [address] = freshAddresses()
  const identity = loadOrCreateTlsIdentity(paths)
  ensureRedisCertificate(paths, identity)
  writeFileSync(paths.peerCaBundle, identity.certificate)
  const config = join(root, 'redis.conf')
  writeFileSync(config, formatRedisConfig(paths, secrets, 'none', { address, follow: 'none', member: false }))
  const run = () => spawn('redis-server', [config], { stdio: 'ignore' })
  let child = run()
  const open: Redis[] = []
  const target = { host: address, port: REDIS_PORT }
  const connectAs = async (login?: { username: string; password: string }) => {
    const redis = await connect({ ...target, ...(login ? { login } : {}) })
    open.push(redis)
    return redis
  }
  const as = (login = { username: POLLER_USER, password: derivePollerPassword(secrets) }) => connectAs(login)
  const connectAsAdmin = () =>
    connect({ path: paths.redisSocket, login: { username: ADMIN_USER, password: 'none' } })
  let timer: NodeJS.Timeout | undefined
  const stop = async () => {
    clearInterval(timer)
    for (const redis of open) redis.disconnect()
    await endChild(child)
    rmSync(root, { recursive: true, force: true })
  }
  try {
    const answers = async () => {
      let found: Redis | undefined
      await until('Redis responds', async () => {
        found = await connectAsAdmin()
        open.push(found)
        // Redis accepts a login while it is still loading its data.
        return (await found.ping()) === 'PONG'
      })
      return found!
    }
    const admin = await answers()
    await admin.call('REPLICAOF', 'NO', 'ONE')
    await admin.call('ACL', 'SETUSER', 'default', ...DEFAULT_USER_ACL)
    await loadLuaLibrary(admin, secrets.prefix)
    let own: Redis | undefined
    const openAdmin = async () => {
      if (own?.status === 'ready') return own
      own = await connectAsAdmin()
      open.push(own)
      return own
    }
    const synchronizer = new AclSynchronizer({ openAdmin, secrets: () => secrets })
    const serveLogins = async () => {
      await grantLogins({ role: 'master' }, openAdmin)
      await synchronizer.poll()
    }
    await serveLogins()
    // Tests count the commands of the code under test.
    await admin.config('RESETSTAT')
    let isServing = false
    const serveUnlessBusy = async () => {
      if (isServing) return
      isServing = true
      try {
        if (await (await openAdmin()).call('FCALL', 'netq_grant_logins', 0)) await synchronizer.poll()
      } catch {
        // Tests stop and pause Redis.
      }
      isServing = false
    }
    if (grantsLogins) timer = setInterval(serveUnlessBusy, LOGIN_POLL_INTERVAL_MS)
    return {
      admin,
      secrets,
      address,
      /** Links this Redis's socket into another server's paths. */
      ownedBy: (theirs: InstallPaths): InstallPaths => {
        mkdirSync(dirname(theirs.redisSocket), { recursive: true })
        symlinkSync(paths.redisSocket, theirs.redisSocket)
        return theirs
      },
      paths,
      identity,
      /** Opens a connection; without credentials as a poller, which may write for any host. */
      as,
      anonymous: () => connectAs(),
      /** Does once what cts-auth does for the agents' logins. */
      serveLogins,
      /** Returns netqd's store reader. */
      reader: async () => {
        const login = { username: READER_USER, password: secrets.reader }
        const redis = await connect({ path: paths.redisSocket, login })
        open.push(redis)
        return new LocalStoreReader({ get: async () => ({ redis, keys: buildStoreKeys(secrets.prefix) }) })
      },
      /** Kills Redis. `start` runs a new one and returns an admin connection. */
      end: () => endChild(child),
      start: () => {
        // As netq-redis.service does, so that Redis replays its whole append-only file.
        writeFileSync(
          config,
          readFileSync(config, 'utf8').replace(/^user default .*/m, 'user default off ~* &* +@all'),
        )
        child = run()
        return answers()
      },
      /** Returns the notifier's store client. */
      notifier: async () => {
        const redis = await as({ username: NOTIFIER_USER, password: secrets.notifier })
        return new NotifierStore({ redis, keys: buildStoreKeys(secrets.prefix) })
      },
      stop,
    }
  } catch (error) {
    await stop()
    throw error
  }
}
