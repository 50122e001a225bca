import { hash } from 'node:crypto'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ReplacedServerSilencer } from '../../../src/access/logins/replaced-server.ts'
import { tendServerAgents } from '../../../src/access/logins/server-agents.ts'
import { NodeIdentityPublisher } from '../../../src/agent/identity/node-identity.ts'
import { writeNewAgentSecret } from '../../../src/base/config/agent-secret-file.ts'
import { replaceFile } from '../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { writeLoginEdit } from '../../../src/store/settings/logins.ts'
import { startStore } from '../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
const silenced: string[] = []
const silencer = new ReplacedServerSilencer(async (host) => void silenced.push(host))

const call = (name: string, ...args: string[]) => store.admin.call('FCALL', name, 0, ...args)
const toAddress = (n: number) => `192.0.2.${n}`
const setMembers = (...members: number[]) => call('netq_cluster', 'c1', '1', members.map(toAddress).join(' '))
const readOwner = (host: string) => store.admin.hget(keys.owners, host)

/** Writes the files of a server's agent. Every server sees the one Redis as its own. */
function createServer(n: number, host: string, servers = [toAddress(1)]) {
  const paths = resolvePaths(join(store.paths.root, `server${n}`))
  const secret = writeNewAgentSecret(paths.agentSecret)
  new NodeIdentityPublisher({ paths, host, log: console as never }).publish(secret)
  replaceFile(paths.agentStatus, JSON.stringify({ servers }))
  const tend = (hasMaster = true) =>
    tendServerAgents({
      paths,
      self: toAddress(n),
      fingerprint: Array(32).fill(`0${n}`).join(':'),
      silencer,
      hasMaster: () => hasMaster,
      openStore: async () => ({ redis: store.admin, keys }),
      write: (edit) => writeLoginEdit(call, edit),
      audit: () => {},
    })
  return { tend, digest: hash('sha1', secret) }
}

beforeAll(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
  await setMembers(1, 2, 3)
})
afterAll(() => store.stop())

test('a member enrolls its agent once, so that an operator can revoke or decommission it', async () => {
  const server = createServer(1, 'ts01')
  await server.tend(false)
  expect(await readOwner('ts01')).toBeNull()
  await server.tend()
  expect(await readOwner('ts01')).toBe(server.digest)
  await call('netq_revoke', 'ts01')
  await server.tend()
  expect(await readOwner('ts01')).toBe('revoked')
  await call('netq_decommission', 'ts01')
  await server.tend()
  expect(await readOwner('ts01')).toBeNull()
})

test("it takes neither a node's name nor a member's, and enrolls no agent that reports elsewhere", async () => {
  await call('netq_accept', 'leaf01', 'a'.repeat(40))
  await createServer(2, 'leaf01').tend()
  expect(await readOwner('leaf01')).toBe('a'.repeat(40))
  await createServer(2, 'away', ['198.51.100.1']).tend()
  await createServer(4, 'stranger').tend()
  expect(await store.admin.hmget(keys.owners, 'away', 'stranger')).toEqual([null, null])
  const member = createServer(2, 'ts02')
  await member.tend()
  await createServer(3, 'ts02').tend()
  expect(await readOwner('ts02')).toBe(member.digest)
})

test('a replaced host is silenced once, and returns with its server even if decommissioned', async () => {
  const old = createServer(3, 'ts03')
  await old.tend()
  await setMembers(1, 2, 4)
  const fresh = createServer(4, 'ts04')
  await fresh.tend()
  await fresh.tend()
  expect(await readOwner('ts03')).toBe('revoked')
  expect(silenced).toEqual(['ts03'])
  await call('netq_decommission', 'ts03')
  await setMembers(1, 2, 3)
  await old.tend()
  expect(await readOwner('ts03')).toBe(old.digest)
  expect(await store.admin.hget(`${store.secrets.prefix}c:revoked`, 'ts03')).toBeNull()
})

test('a replacement inherits the hostname, which is then not silenced', async () => {
  await setMembers(1, 2, 5)
  const heir = createServer(5, 'ts03')
  await heir.tend()
  expect(await readOwner('ts03')).toBe(heir.digest)
  expect(silenced.filter((host) => host === 'ts03')).toHaveLength(1)
})
