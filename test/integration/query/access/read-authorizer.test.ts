import { createHash, randomUUID } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { deriveReadCredential } from '../../../../src/access/definitions/read-access.ts'
import { toErrorReply } from '../../../../src/base/http/reply.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { ReadAuthorizer } from '../../../../src/query/access/read-authorizer.ts'
import { TokenAuthenticator } from '../../../../src/query/service/token-authenticator.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import {
  createReaderConnection,
  type LocalRedisConnection,
} from '../../../../src/store/client/local-connection.ts'
import { readReadAccess } from '../../../../src/store/settings/scalar.ts'
import { encodeHeartbeat } from '../../../support/heartbeat.ts'
import { startStore } from '../../../support/redis.ts'

const SECRET = 's'.repeat(43)
const DIGEST = createHash('sha1').update(SECRET).digest('hex')
const CREDENTIAL = deriveReadCredential(DIGEST, 'leaf01')
const NODE = '10.0.0.11'
const UNKNOWN_CLIENT = '10.0.0.99'
const log = createLog('test', 'error')

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
let connection: LocalRedisConnection
let authorizer: ReadAuthorizer

const createAuthorizer = () =>
  new ReadAuthorizer(
    (read) => connection.read(read),
    new TokenAuthenticator({ log, token: async () => undefined }),
  )
const call = (name: string, ...args: (string | number)[]) => store.admin.call('FCALL', name, 0, ...args)
const initialize = () => call('netq_cluster', '', 0, store.address)
const readMode = () => connection.read(readReadAccess)

beforeEach(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
  connection = createReaderConnection({ paths: store.paths, secrets: () => store.secrets, commandMs: 5000 })
  authorizer = createAuthorizer()
  await initialize()
})
afterEach(async () => {
  connection.close()
  await store.stop()
})

/** Makes the calls that an agent makes when it connects. */
async function enroll(hostname: string, secret?: string): Promise<void> {
  const session = randomUUID()
  await call('netq_hello', hostname, 'a1', session, Date.now(), ...(secret ? [secret, NODE, ''] : []))
  await call('netq_beat', hostname, session, Date.now(), encodeHeartbeat({ source: NODE }))
}

/** Resolves to 'allowed', or to the status and code of the refusal. */
function ask(remoteAddress: string, node?: string): Promise<string> {
  const incoming = { socket: { remoteAddress }, headers: { 'netq-node': node } } as unknown as IncomingMessage
  return authorizer.authorize(incoming, { question: 'agents', args: {} }).then(
    () => 'allowed',
    (error: unknown) => {
      const { status, code } = toErrorReply(error, log).problem!
      return `${status} ${code}`
    },
  )
}

const REFUSED = '401 reader-not-enrolled'

it('a new store starts at enrolled, and the store of an older release stays open', async () => {
  expect(await readMode()).toBe('enrolled')
  await store.admin.hdel(keys.cluster, 'read-access')
  await initialize()
  await call('netq_cluster', 'abc', 1, '10.0.0.5 10.0.0.6 10.0.0.7')
  expect(await readMode()).toBe('open')
  expect(await ask(UNKNOWN_CLIENT)).toBe('allowed')
})

it('an agent with a secret is recognized by its credential, and never by its address', async () => {
  await enroll('leaf01', SECRET)
  await enroll('leaf02', 'o'.repeat(43))
  expect(await ask(UNKNOWN_CLIENT, `leaf01 ${CREDENTIAL}`)).toBe('allowed')
  const others = [
    undefined,
    'leaf01',
    `leaf01 ${'0'.repeat(64)}`,
    `leaf02 ${CREDENTIAL}`,
    'leaf01 x',
    '\u001b',
  ]
  for (const node of others) expect(await ask(NODE, node), node).toBe(REFUSED)
})

it('a read credential cannot be used to write', async () => {
  await enroll('leaf01', SECRET)
  await expect(enroll('leaf01', CREDENTIAL)).rejects.toThrow('belongs to another agent')
})

it('the public fingerprint of a pre-approved host yields no credential', async () => {
  const fingerprint = DIGEST.slice(0, 16)
  await call('netq_accept', 'leaf01', fingerprint)
  expect(await ask(NODE, `leaf01 ${deriveReadCredential(fingerprint, 'leaf01')}`)).toBe(REFUSED)
})

it('an agent that awaits approval cannot read', async () => {
  await call('netq_enrollment', 'approve')
  await expect(enroll('leaf01', SECRET)).rejects.toThrow('needs approval')
  expect([await ask(NODE), await ask(NODE, `leaf01 ${CREDENTIAL}`)]).toEqual([REFUSED, REFUSED])
})

it('a node without a secret is recognized by its name and the address of its agent', async () => {
  await enroll('switch')
  expect([await ask(NODE, 'switch'), await ask(`::ffff:${NODE}`, 'switch')]).toEqual(['allowed', 'allowed'])
  expect([await ask(UNKNOWN_CLIENT, 'switch'), await ask(NODE)]).toEqual([REFUSED, REFUSED])
})

it('an address loses access when its agent gets a secret, and a credential when another is accepted', async () => {
  await enroll('leaf01')
  expect(await ask(NODE, 'leaf01')).toBe('allowed')
  await enroll('leaf01', SECRET)
  expect(await ask(NODE, 'leaf01')).toBe(REFUSED)
  await call('netq_accept', 'leaf01', 'f'.repeat(16))
  expect([await ask(NODE, 'leaf01'), await ask(NODE, `leaf01 ${CREDENTIAL}`)]).toEqual([REFUSED, REFUSED])
})

it('a decommissioned host loses access at once', async () => {
  await enroll('leaf01', SECRET)
  await enroll('switch')
  const askBothWays = async () => [
    await ask(NODE, 'switch'),
    await ask(UNKNOWN_CLIENT, `leaf01 ${CREDENTIAL}`),
  ]
  expect(await askBothWays()).toEqual(['allowed', 'allowed'])
  for (const hostname of ['leaf01', 'switch']) await call('netq_purge', hostname)
  expect(await askBothWays()).toEqual([REFUSED, REFUSED])
})

it.each(['token', 'a mode of a later release'])('%s refuses enrolled nodes', async (mode) => {
  await enroll('leaf01', SECRET)
  await call('netq_read_access', mode)
  expect(await ask(NODE, `leaf01 ${CREDENTIAL}`)).toBe('401 reader-needs-token')
})

it.each([
  ['open', 'allowed'],
  ['enrolled', '503 unavailable'],
  ['token', '401 reader-needs-token'],
])('keeps %s while Redis is down, and fails closed if it never read the setting', async (mode, result) => {
  await call('netq_read_access', mode)
  await authorizer.poll()
  await store.end()
  expect(await ask(UNKNOWN_CLIENT)).toBe(result)
  authorizer = createAuthorizer()
  expect(await ask(UNKNOWN_CLIENT)).toBe('503 read-access-unknown')
})

it('does not take an empty replica for an open store', async () => {
  await store.admin.flushall()
  expect(await ask(UNKNOWN_CLIENT)).toBe('503 read-access-unknown')
})

it('a restore does not change the setting', async () => {
  await call('netq_read_access', 'token')
  await call('netq_restore', 'begin', 'r1')
  await store.admin.hset(`${keys.staged}c:cluster`, 'id', 'old', 'read-access', 'open')
  await call('netq_restore', 'ready', 'r1')
  await call('netq_restore', 'swap', 'r1', 'backup.gz')
  expect(await readMode()).toBe('token')
})
