import { spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { Redis } from 'ioredis'
import { endChild } from '../../lab/util/child.ts'
import { deriveSecrets } from '../../src/base/config/secrets.ts'
import { type InstallPaths, resolvePaths } from '../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../src/cluster/pki/identity.ts'
import { ensureRedisCertificate } from '../../src/cluster/pki/service-certificates.ts'
import { buildDefaultUserAcl } from '../../src/cluster/redis/acl.ts'
import { formatRedisConfig } from '../../src/cluster/redis/config.ts'
import { NotifierStore } from '../../src/notifier/store/notifier-store.ts'
import { ADMIN_USER, NOTIFIER_USER, READER_USER, REDIS_PORT } from '../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { loadLuaLibrary } from '../../src/store/client/lua-library.ts'
import { LocalStoreReader } from '../../src/store/read/reader.ts'
import { freshAddresses } from './addresses.ts'
import { connect } from './connection.ts'
import { until } from './until.ts'

/** Starts a real Redis with the ACL users and Lua library of a standalone telemetry server. */
export async function startStore() {
  const root = mkdtempSync(join(tmpdir(), 'st-'))
  const paths = {
    ...resolvePaths(root),
    redisData: root,
    logs: { ...resolvePaths(root).logs, redis: join(root, 'redis.log') },
    redisSocket: join(root, 'redis.sock'),
  }
  const secrets = deriveSecrets('ab'.repeat(32))
  const [address] = freshAddresses()
  ensureRedisCertificate(paths, loadOrCreateTlsIdentity(paths))
  const config = join(root, 'redis.conf')
  writeFileSync(
    config,
    formatRedisConfig(paths, secrets, 'none', { address, follow: 'none', member: false, onlyTls: false }),
  )
  const run = () => spawn('redis-server', [config], { stdio: 'ignore' })
  let child = run()
  const open: Redis[] = []
  const target = { host: address, port: REDIS_PORT }
  const as = async (login?: { username: string; password: string }) => {
    const redis = await connect({ ...target, ...(login ? { login } : {}) })
    open.push(redis)
    return redis
  }
  const stop = async () => {
    for (const redis of open) redis.disconnect()
    await endChild(child)
    rmSync(root, { recursive: true, force: true })
  }
  try {
    const answers = async () => {
      let found: Redis | undefined
      await until('Redis responds', async () => {
        found = await connect({
          path: paths.redisSocket,
          login: { username: ADMIN_USER, password: 'none' },
        })
        open.push(found)
        // Redis accepts a login while it is still loading its data.
        return (await found.ping()) === 'PONG'
      })
      return found!
    }
    const admin = await answers()
    await admin.call('REPLICAOF', 'NO', 'ONE')
    await admin.call('ACL', 'SETUSER', 'default', ...buildDefaultUserAcl(secrets))
    await loadLuaLibrary(admin, secrets.prefix)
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
      /** Opens a connection; without credentials it is the unauthenticated default user. */
      as,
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
