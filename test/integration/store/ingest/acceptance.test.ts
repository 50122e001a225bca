import { hash, randomBytes, randomUUID } from 'node:crypto'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { buildAgentAcl } from '../../../../src/cluster/redis/acl.ts'
import { AGENT_USER_PREFIX, deriveAgentLogin } from '../../../../src/protocol/access/agent-login.ts'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { clusterChangeToEvent } from '../../../../src/protocol/events/system-events.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { migrateStore } from '../../../../src/store/migrate-store.ts'
import { readAcceptedHosts } from '../../../../src/store/read/acceptance.ts'
import { hashEnrollmentToken } from '../../../../src/store/settings/tokens.ts'
import { acceptHost } from '../../../support/acceptance.ts'
import { encodeHeartbeat } from '../../../support/heartbeat.ts'
import { startStore } from '../../../support/redis.ts'

const TOKEN = 'enrol_valid'

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
beforeAll(async () => {
  store = await startStore({ grantsLogins: false })
  keys = buildStoreKeys(store.secrets.prefix)
})
afterAll(() => store.stop())
beforeEach(async () => {
  await store.admin.flushall()
  await store.admin.hset(keys.control('enrollment-tokens'), hashEnrollmentToken(TOKEN), '{}')
})

interface Agent {
  readonly id: string
  readonly secret: string
  readonly token?: string
  readonly former?: string
  readonly nextSecret?: string
}
const newAgent = (token = ''): Agent => ({ id: randomUUID(), secret: randomBytes(32).toString('hex'), token })
const toDigest = ({ secret }: Agent) => hash('sha1', secret)
const call = (name: string, ...args: (string | number)[]) => store.admin.call('FCALL', name, 0, ...args)
const toOutcome = (reply: Promise<unknown>) =>
  reply.then(
    () => 'OK',
    (error: Error) => /^LIMITED \w+|^\w+/.exec(error.message)![0],
  )

/** By default with the rights of cts-auth, which grants a login. */
function hello(
  host: string,
  { id, secret, token = '', former = '', nextSecret }: Agent,
  redis = store.admin,
) {
  const { verifiers } = deriveAgentLogin(nextSecret ?? secret)
  const proof = [secret, '', token, former, verifiers, ...(nextSecret ? [nextSecret] : [])]
  return toOutcome(redis.call('FCALL', 'netq_hello', 0, host, id, id, Date.now(), ...proof))
}

async function logIn(host: string, { secret }: Agent) {
  const { password } = deriveAgentLogin(secret)
  const username = AGENT_USER_PREFIX + host
  await store.admin.call(
    'ACL',
    'SETUSER',
    username,
    ...buildAgentAcl(store.secrets.prefix, host, hash('sha256', password)),
  )
  return store.as({ username, password })
}

const listAccepted = async () => (await readAcceptedHosts({ redis: store.admin, keys })).sort()
const setMode = (mode: string) => store.admin.hset(keys.cluster, 'enrollment', mode)
const makeSilent = (host: string) => store.admin.hset(keys.agent(host), 'seen', Date.now() - 100_000)

test('only a valid token accepts a new host', async () => {
  for (const [host, token] of [
    ['none', ''],
    ['wrong', 'enrol_wrong'],
    ['valid', TOKEN],
  ])
    expect(await hello(host!, newAgent(token))).toBe('OK')
  expect(await listAccepted()).toEqual(['valid'])
  const agents = await (await store.reader()).agents()
  const marked = { fingerprint: expect.stringMatching(/^[\dA-F-]{19}$/) }
  expect(agents.map(({ unaccepted }) => unaccepted)).toEqual([marked, undefined, marked])
})

test('an agent gets no address until it is accepted, which keeps its session', async () => {
  const agent = newAgent()
  await hello('switch', agent)
  await store.admin.hset(keys.cluster, { probes: 'on', 'addresses-version': 'v1', addresses: 'ffff0a000001' })
  await store.admin.hset(keys.probes, 'switch', 'v2 [{}]')
  const redis = await logIn('switch', agent)
  const beat = async () => {
    const args = ['switch', agent.id, Date.now(), encodeHeartbeat(), 'off', '10.0.0.9', 'off']
    const reply = (await redis.call('FCALL', 'netq_beat', 0, ...args)) as string[]
    return [reply[9], reply[11]]
  }
  expect(await beat()).toEqual(['none []', 'none'])
  await call('netq_accept', 'switch', toDigest(agent).slice(0, 16))
  expect(await beat()).toEqual(['v2 [{}]', 'v1 ffff0a000001'])
})

test('a logged-in agent has each new token checked once', async () => {
  const agent = newAgent()
  await hello('leaf01', agent)
  const redis = await logIn('leaf01', agent)
  expect(await hello('leaf01', agent, redis)).toBe('OK')
  for (const [mode, token, accepted] of [
    ['open', 'enrol_wrong', []],
    ['approve', TOKEN, []],
    ['open', TOKEN, ['leaf01']],
  ] as const) {
    await setMode(mode)
    expect(await hello('leaf01', { ...agent, token }, redis)).toBe('NOLOGIN')
    expect(await hello('leaf01', { ...agent, token })).toBe('OK')
    expect(await hello('leaf01', { ...agent, token }, redis)).toBe('OK')
    expect(await listAccepted()).toEqual(accepted)
  }
})

test('a user from before the upgrade gets the right to read the marks', async () => {
  const agent = newAgent()
  await hello('leaf01', agent)
  const rules = buildAgentAcl(
    store.secrets.prefix,
    'leaf01',
    hash('sha256', deriveAgentLogin(agent.secret).password),
  )
  const user = `${AGENT_USER_PREFIX}leaf01`
  await store.admin.call('ACL', 'SETUSER', user, ...rules.filter((rule) => !rule.includes(keys.unaccepted)))
  await store.serveLogins()
  expect(await store.admin.call('ACL', 'DRYRUN', user, 'HGET', keys.unaccepted, 'leaf01')).toBe('OK')
})

test('a new secret changes nothing about acceptance', async () => {
  for (const [host, token] of [
    ['leaf01', TOKEN],
    ['leaf02', ''],
  ] as const) {
    const agent = newAgent()
    const nextSecret = newAgent().secret
    await hello(host, { ...agent, token })
    expect(await hello(host, { ...agent, nextSecret })).toBe('OK')
    expect(await hello(host, { ...agent, secret: nextSecret })).toBe('OK')
  }
  expect(await listAccepted()).toEqual(['leaf01'])
})

test('the rows stay unaccepted until an agent that is approved in advance connects', async () => {
  const holder = newAgent()
  const intended = newAgent()
  await hello('switch', holder)
  await call('netq_accept', 'switch', toDigest(intended).slice(0, 16))
  await makeSilent('switch')
  expect(await hello('switch', holder)).toBe('NOTADMITTED')
  expect(await listAccepted()).toEqual([])
  expect(await hello('switch', intended)).toBe('OK')
  expect(await listAccepted()).toEqual(['switch'])
})

test("a server's own agent is accepted, whether it reports before or after the server records it", async () => {
  const early = newAgent()
  const late = newAgent()
  await hello('ts01', early)
  await hello('leaf01', newAgent())
  await call('netq_server_agent', 'f1', `10.0.0.5 ${toDigest(early)} -`)
  await call('netq_server_agent', 'f2', `10.0.0.6 ${toDigest(late)} -`)
  const anonymous = await store.anonymous()
  expect(await hello('ts02', late, anonymous)).toBe('NOLOGIN')
  await store.serveLogins()
  expect(await listAccepted()).toEqual(['ts01', 'ts02'])
})

describe('another agent', () => {
  test('takes the default name of a silent unaccepted host, as unaccepted', async () => {
    const first = newAgent()
    const second = newAgent()
    await hello('switch', first)
    expect(await hello('switch', second)).toBe('NOTADMITTED')
    await makeSilent('switch')
    expect(await hello('switch', second)).toBe('OK')
    expect(await hello('switch', first)).toBe('NOTADMITTED')
    expect(await listAccepted()).toEqual([])
  })

  test.each([
    ['an accepted host', 'switch', TOKEN, 'open'],
    ['a name that is not a default', 'leaf01', '', 'open'],
    ['a name while enrollment needs a token', 'switch', '', 'token'],
    ['a name while enrollment needs approval', 'switch', '', 'approve'],
  ])('never takes %s', async (_, host, token, mode) => {
    const holder = newAgent(token)
    await hello(host, holder)
    await setMode(mode)
    await makeSilent(host)
    expect(await hello(host, { ...newAgent(), id: holder.id })).toBe('NOTADMITTED')
    expect(await hello(host, holder)).toBe('OK')
  })
})

describe('a rename', () => {
  async function rename(from: string, to: string, agent: Agent): Promise<unknown> {
    await makeSilent(from)
    const outcome = await hello(to, { ...agent, former: from })
    return outcome === 'RENAMING' ? call('netq_rename', from, to, '', 'r1', '') : outcome
  }

  test('keeps a host as accepted or unaccepted as it was', async () => {
    const accepted = newAgent()
    const unaccepted = newAgent()
    await hello('switch', accepted)
    await acceptHost(store.admin, 'switch', accepted.secret)
    await hello('cumulus', unaccepted)
    expect(await rename('switch', 'leaf01', accepted)).toBe('OK')
    expect(await rename('cumulus', 'leaf02', unaccepted)).toBe('OK')
    expect([await hello('leaf01', accepted), await hello('leaf02', unaccepted)]).toEqual(['OK', 'OK'])
    expect(await listAccepted()).toEqual(['leaf01'])
    expect(await store.admin.hkeys(keys.unaccepted)).toEqual(['leaf02'])
  })

  test('does not displace an accepted host', async () => {
    const agent = newAgent()
    await hello('switch', newAgent(TOKEN))
    await makeSilent('switch')
    await hello('other', agent)
    expect(await rename('other', 'switch', agent)).toBe('NOTADMITTED')
  })

  test('back from a default name keeps the acceptance of the real one', async () => {
    const agent = newAgent()
    await hello('leaf01', { ...agent, token: TOKEN })
    await hello('localhost', agent)
    expect(await rename('localhost', 'leaf01', agent)).toBe('OK')
    expect(await listAccepted()).toEqual(['leaf01'])
  })
})

test('a restore accepts no secret that was never accepted, or has been revoked', async () => {
  const names = ['stays', 'later', 'gone', 'rebuilt', 'squatted', 'revoked', 'fresh'] as const
  const agents = Object.fromEntries(names.map((name) => [name, newAgent()])) as Record<
    (typeof names)[number],
    Agent
  >
  const squatter = newAgent()
  const successor = newAgent()
  for (const host of ['stays', 'rebuilt', 'fresh'] as const) await hello(host, agents[host])
  await hello('later', { ...agents.later, token: TOKEN })
  await hello('squatted', squatter)
  await hello('revoked', successor)
  await store.admin.hset(keys.control('revoked'), 'revoked', toDigest(agents.revoked))
  await call('netq_restore', 'begin', 'r1')
  for (const host of names.slice(0, -1)) {
    await store.admin.sadd(`${keys.staged}d:hosts`, host)
    await store.admin.hset(`${keys.staged}d:owners`, host, toDigest(agents[host]))
    await store.admin.hset(`${keys.staged}d:agent:${host}`, 'id', agents[host].id)
  }
  await store.admin.hset(`${keys.staged}d:unaccepted`, { stays: '-', later: '-', gone: '-' })
  await call('netq_restore', 'ready', 'r1')
  await call('netq_restore', 'swap', 'r1', 'a backup')
  expect(await hello('squatted', squatter)).toBe('NOTADMITTED')
  expect(await hello('revoked', successor)).toBe('OK')
  for (const host of names.filter((name) => name !== 'revoked'))
    expect(await hello(host, agents[host]), host).toBe('OK')
  expect(await listAccepted()).toEqual(['later', 'rebuilt', 'squatted'])
})

describe('unaccepted hosts have their own quota', () => {
  test.each([
    ['hosts=2', 'LIMITED hosts'],
    ['arrivals=2', 'LIMITED arrivals'],
  ])('of %s', async (limits, refusal) => {
    await call('netq_tend', limits)
    for (const token of ['', TOKEN]) {
      const outcomes: string[] = []
      for (const n of [1, 2, 3]) outcomes.push(await hello(`${token}h${n}`, newAgent(token)))
      expect(outcomes).toEqual(['OK', 'OK', refusal])
    }
  })

  test('of memory, which stops the largest of them first', async () => {
    const agents = { large: newAgent(), small: newAgent(), accepted: newAgent(TOKEN) }
    for (const [host, agent] of Object.entries(agents)) await hello(host, agent)
    await call('netq_tend', 'shared=10000')
    const push = (host: keyof typeof agents, prev: number, bytes: number) => {
      const line = batchLineEncoders.put('link', `swp${prev}`, JSON.stringify({ text: 'x'.repeat(bytes) }))
      return toOutcome(call('netq_push', host, agents[host].id, prev, prev + 1, Date.now(), '', line))
    }
    expect([await push('large', 0, 9000), await push('large', 1, 2000)]).toEqual(['OK', 'LIMITED shared'])
    expect([await push('small', 0, 2000), await push('accepted', 0, 50_000)]).toEqual(['OK', 'OK'])
    await acceptHost(store.admin, 'large', agents.large.secret)
    await call('netq_tend', 'shared=10000')
    expect(await push('large', 1, 2000)).toBe('OK')
  })
})

describe('the migration from store format 1', () => {
  const known = newAgent()
  const secretless = newAgent()
  beforeEach(async () => {
    const { admin, secrets } = store
    await admin.hset(keys.cluster, { format: 1, 'read-access': 'open' })
    await admin.hset(keys.control('enrolment-tokens'), hashEnrollmentToken(TOKEN), '{}')
    await admin.sadd(keys.hosts, 'leaf01', 'stolen', 'device', 'switch')
    await admin.hset(keys.owners, { leaf01: toDigest(known), stolen: 'revoked', device: 'polled' })
    await admin.hset(keys.agent('leaf01'), 'id', known.id)
    await admin.hset(keys.agent('switch'), { id: secretless.id, mark: 7, seen: Date.now() })
    await admin.hset(keys.state('link', 'switch'), 'swp1', '1 1 {}')
    await migrateStore(admin, secrets.prefix, secrets.secretsKey)
  })

  test('closes read access, and reports the hosts that stay accepted', async () => {
    expect(await store.admin.hget(keys.cluster, 'read-access')).toBe('enrolled')
    expect([await hello('leaf01', known), await hello('stolen', newAgent())]).toEqual(['OK', 'NOTADMITTED'])
    expect(await store.admin.hkeys(keys.unaccepted)).toEqual(['switch'])
    const after = JSON.parse((await store.admin.hget(keys.observed, 'cluster\tcluster\taccepted'))!)
    expect(clusterChangeToEvent({ hostname: 'cluster', key: 'accepted', after })?.message).toContain(
      'hosts from before the upgrade stay accepted (1): leaf01; review',
    )
  })

  test.each(['open', 'token', 'approve'])(
    'keeps the data of a host without a secret in %s mode',
    async (mode) => {
      await setMode(mode)
      expect(await hello('switch', secretless)).toBe(mode === 'open' ? 'OK' : 'NOTADMITTED')
      expect(await listAccepted()).not.toContain('switch')
      await acceptHost(store.admin, 'switch', secretless.secret)
      expect(await hello('switch', secretless)).toBe('OK')
      expect(await listAccepted()).toContain('switch')
      expect(await store.admin.hget(keys.agent('switch'), 'mark')).toBe('7')
      expect(await store.admin.hkeys(keys.state('link', 'switch'))).toEqual(['swp1'])
    },
  )
})
