import { hash, randomUUID } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { formatAgentFingerprint } from '../../../../src/base/text/net/fingerprint.ts'
import { toErrorReply } from '../../../../src/http/reply.ts'
import { deriveAgentLogin } from '../../../../src/protocol/access/agent-login.ts'
import { ReadAuthorizer } from '../../../../src/query/access/read-authorizer.ts'
import { TokenAuthenticator } from '../../../../src/query/service/token-authenticator.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import {
  createReaderConnection,
  type LocalRedisConnection,
} from '../../../../src/store/client/local-connection.ts'
import { readReadAccess } from '../../../../src/store/settings/scalar.ts'
import { AGENT_SECRET, acceptHost } from '../../../support/acceptance.ts'
import { startStore } from '../../../support/redis.ts'
import { setScalar } from '../../../support/setting-edits.ts'

const DIGEST = hash('sha1', AGENT_SECRET)
const READ_KEY = deriveAgentLogin(AGENT_SECRET).readKey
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

/** Asks for a login, as an agent does when it first connects. */
function enroll(hostname: string, secret = AGENT_SECRET): Promise<unknown> {
  const proof = [secret, '', '', '', deriveAgentLogin(secret).verifiers]
  return call('netq_hello', hostname, 'a1', randomUUID(), Date.now(), ...proof)
}

async function enrollAccepted(hostname: string, secret = AGENT_SECRET): Promise<void> {
  await enroll(hostname, secret)
  await acceptHost(store.admin, hostname, secret)
}

function authorize(node?: string, key?: string): Promise<void> {
  const headers = { 'netq-node': node, 'netq-node-key': key }
  const incoming = { socket: { remoteAddress: '10.0.0.11' }, headers } as unknown as IncomingMessage
  return authorizer.authorize(incoming, { question: 'agents', args: {} })
}

/** Resolves to 'allowed', or to the status and code of the refusal. */
const ask = (node?: string, key?: string): Promise<string> =>
  authorize(node, key).then(
    () => 'allowed',
    (error: unknown) => {
      const { status, code } = toErrorReply(error, log).problem!
      return `${status} ${code}`
    },
  )

const REFUSED = '401 reader-not-enrolled'

it.each([undefined, 'open'])(
  'refuses anonymous readers even before a store with %s is migrated',
  async (mode) => {
    await store.admin.hset(keys.cluster, { format: 1, ...(mode && { 'read-access': mode }) })
    expect(await readMode()).toBe('enrolled')
    expect(await ask()).toBe(REFUSED)
  },
)

it('an accepted node is recognized by its read key alone', async () => {
  await enrollAccepted('leaf01')
  await enrollAccepted('leaf02', 'o'.repeat(43))
  expect(await ask('leaf01', READ_KEY)).toBe('allowed')
  // As release 0.5.0 names its host.
  expect(await ask(`leaf01 ${'0'.repeat(64)}`, READ_KEY)).toBe('allowed')
  for (const key of [undefined, DIGEST, '0'.repeat(64)]) expect(await ask('leaf01', key), key).toBe(REFUSED)
  for (const node of [undefined, 'leaf02', 'leaf01 x', '\u001b'])
    expect(await ask(node, READ_KEY), node).toBe(REFUSED)
})

it('an unaccepted node is refused with the command that accepts it', async () => {
  await enroll('switch')
  expect(await ask('switch', READ_KEY)).toBe('401 reader-not-accepted')
  await expect(authorize('switch', READ_KEY)).rejects.toThrow(
    `netq accept agent switch fingerprint ${formatAgentFingerprint(DIGEST)}`,
  )
  await acceptHost(store.admin, 'switch')
  expect(await ask('switch', READ_KEY)).toBe('allowed')
})

it('a read key cannot be used to write', async () => {
  await enroll('leaf01')
  await expect(enroll('leaf01', READ_KEY)).rejects.toThrow('belongs to another agent')
})

it('an agent that awaits approval cannot read', async () => {
  await setScalar(store.admin, 'enrollment', 'approve')
  await expect(enroll('leaf01')).rejects.toThrow('needs approval')
  expect(await ask('leaf01', READ_KEY)).toBe(REFUSED)
})

it.each([
  ['another agent is accepted for its name', 'netq_accept', ['f'.repeat(40)]],
  ['it is decommissioned', 'netq_purge', []],
])('a node loses access as soon as %s', async (_, name, args) => {
  await enrollAccepted('leaf01')
  expect(await ask('leaf01', READ_KEY)).toBe('allowed')
  await call(name, 'leaf01', ...args)
  expect(await ask('leaf01', READ_KEY)).toBe(REFUSED)
})

it.each(['token', 'a mode of a later release'])('%s refuses accepted nodes', async (mode) => {
  await enrollAccepted('leaf01')
  await setScalar(store.admin, 'read-access', mode)
  expect(await ask('leaf01', READ_KEY)).toBe('401 reader-needs-token')
})

it.each([
  ['down', () => store.end()],
  ['an empty replica', () => store.admin.flushall()],
])('fails closed while Redis is %s', async (_, breakStore) => {
  await enrollAccepted('leaf01')
  expect(await ask('leaf01', READ_KEY)).toBe('allowed')
  await breakStore()
  expect(await ask('leaf01', READ_KEY)).toBe('503 read-access-unknown')
})

it('a restore does not change the setting', async () => {
  await setScalar(store.admin, 'read-access', 'token')
  await call('netq_restore', 'begin', 'r1')
  await store.admin.hset(`${keys.staged}c:cluster`, 'id', 'old', 'read-access', 'enrolled')
  await call('netq_restore', 'ready', 'r1')
  await call('netq_restore', 'swap', 'r1', 'backup.gz')
  expect(await readMode()).toBe('token')
})
