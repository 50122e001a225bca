import { expect, onTestFinished, test, vi } from 'vitest'
import { dialLabServer } from '../../../../lab/cluster/store-client.ts'
import { LookupProcesses } from '../../../../src/base/platform/net/lookup-processes.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../../src/store/client/constants.ts'
import { MasterFinder } from '../../../../src/store/ingest/master-discovery.ts'
import { ServerConnectionPool } from '../../../../src/store/ingest/server-connections.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { connect } from '../../../support/connection.ts'
import { encodeReply, startFakeRedis } from '../../../support/fake-redis.ts'
import { until } from '../../../support/until.ts'

test('reuses one connection to an unresponsive Sentinel, and closes it when the search ends', async () => {
  const [a, b, c] = freshAddresses()
  const deadMaster = encodeReply([c, String(REDIS_PORT)])
  const silent = await startFakeRedis(a, SENTINEL_PORT)
  const others = [
    await startFakeRedis(b, SENTINEL_PORT, deadMaster),
    await startFakeRedis(c, SENTINEL_PORT, deadMaster),
  ]
  const warnings: string[] = []
  const onWarning = ({ name }: Error) => warnings.push(name)
  process.on('warning', onWarning)
  const finder = new MasterFinder([a, b, c], REDIS_PORT, dialLabServer)
  const end = Date.now() + 2500
  const errors = new Set<string>()
  // Collect all errors, because an attempt can fail differently when this process is slow.
  while (Date.now() < end) {
    errors.add(await finder.find().then(() => 'found', String))
    expect(silent.size).toBeLessThanOrEqual(2)
  }
  expect(errors).not.toContain('found')
  expect([...errors].join()).toContain(`${c}: ${c}:${REDIS_PORT} refused the connection`)
  finder.close()
  await until('all connections are closed', () => [silent, ...others].every(({ size }) => size === 0))
  process.off('warning', onWarning)
  expect(warnings).toEqual([])
})

test('finds the standalone server after HA was disabled, if standalone servers are allowed', async () => {
  const [a, b, c] = freshAddresses()
  await startFakeRedis(b, REDIS_PORT, encodeReply(['master', 0, []]))
  const strictFinder = new MasterFinder([a, b, c], REDIS_PORT, dialLabServer)
  await expect(strictFinder.find()).rejects.toThrow(/Sentinel at .* refused the connection/)
  const lenientFinder = new MasterFinder([a, b, c], REDIS_PORT, dialLabServer, () => true)
  await until('the standalone server is found', async () => {
    const { ip, redis } = await lenientFinder.find()
    redis.disconnect()
    return ip === b
  })
  // As long as any Sentinel reports a master, only the Sentinels decide.
  await startFakeRedis(a, SENTINEL_PORT, encodeReply([c, String(REDIS_PORT)]))
  for (let i = 0; i < 20; i++) await expect(lenientFinder.find()).rejects.toThrow(/Sentinel at/)
})

test('reports a proxy on the Redis or Sentinel port as another program', async () => {
  const [a, b] = freshAddresses()
  for (const port of [SENTINEL_PORT, REDIS_PORT])
    await startFakeRedis(a, port, 'HTTP/1.1 400 Bad Request\r\n\r\n')
  const reason = (port: number) =>
    `${a}:${port} sent a non-Redis reply: another program or a proxy is listening on that port`
  const found = new MasterFinder([a], REDIS_PORT, dialLabServer).find()
  await expect(found).rejects.toThrow(reason(REDIS_PORT))
  const { tried } = await new MasterFinder([a], REDIS_PORT, dialLabServer).checkOtherServers('')
  expect(tried[a]?.why).toBe(reason(REDIS_PORT))
  await expect(new MasterFinder([a, b], REDIS_PORT, dialLabServer).find()).rejects.toThrow(
    `Sentinel at ${reason(SENTINEL_PORT)}`,
  )
})

test('names an unresponsive endpoint only once in the error', async () => {
  const [a] = freshAddresses()
  await startFakeRedis(a, REDIS_PORT, '')
  const dial = async (endpoint) => ({ redis: await connect({ ...endpoint, commandMs: 800 }) })
  const { tried } = await new MasterFinder([a], REDIS_PORT, dial).checkOtherServers('')
  expect(tried[a]?.why).toBe(`${a}:${REDIS_PORT} did not respond within 0.8 s`)
})

test('reports invalid Redis and Sentinel replies', async () => {
  const [a, b, c] = freshAddresses()
  const finder = new MasterFinder([a, b, c], REDIS_PORT, dialLabServer)
  await startFakeRedis(a, SENTINEL_PORT, encodeReply(['not a\x1b[2J host', '6379']))
  await startFakeRedis(b, SENTINEL_PORT, encodeReply(1))
  expect((await finder.checkOtherServers(c)).agree).toBe(false)
  const { tried: attempts } = await finder.find().catch((error) => error)
  for (const server of [a, b])
    expect(attempts[server]?.why).toMatch(
      new RegExp(`^Sentinel at ${server}:${SENTINEL_PORT} returned an invalid master address \\(`),
    )
  const [standalone] = freshAddresses()
  await startFakeRedis(standalone, REDIS_PORT, encodeReply(1), encodeReply([]), encodeReply([['master']]))
  for (let times = 0; times < 3; times++) {
    const found = new MasterFinder([standalone], REDIS_PORT, dialLabServer).find()
    await expect(found).rejects.toThrow(`${standalone}: sent an invalid ROLE reply (`)
  }
})

test('reports a hostname that does not resolve, never dials it, and lets the roles decide', async () => {
  const lookup = vi.spyOn(LookupProcesses.prototype, 'lookUp').mockResolvedValue([])
  onTestFinished(() => lookup.mockRestore())
  const [a, b, c] = freshAddresses()
  for (const server of [a, b, c])
    await startFakeRedis(server, SENTINEL_PORT, encodeReply(['ts02.invalid', String(REDIS_PORT)]))
  // A former member claims to be the master too, but has no replica.
  await startFakeRedis(a, REDIS_PORT, encodeReply(['master', 0, []]))
  const dialed = new Set<string>()
  const dial: typeof dialLabServer = (endpoint) => {
    dialed.add(endpoint.host)
    return dialLabServer(endpoint)
  }
  const finder = new MasterFinder([a, b, c], REDIS_PORT, dial, () => true)
  onTestFinished(() => finder.close())
  await expect(finder.find()).rejects.toThrow('ts02.invalid as the master, and this node cannot resolve')
  await startFakeRedis(b, REDIS_PORT, encodeReply(['master', 0, [[c, String(REDIS_PORT), '0']]]))
  const { ip, redis } = await finder.find()
  redis.disconnect()
  expect(ip).toBe(b)
  expect([...dialed].sort()).toEqual([a, b, c].sort())
  expect(lookup).toHaveBeenCalledTimes(1)
})

test('finds a promoted replica while the reported master is unresponsive', async () => {
  const [a, b, c] = freshAddresses()
  const masterReply = encodeReply([a, String(REDIS_PORT)])
  for (const server of [a, b, c]) await startFakeRedis(server, SENTINEL_PORT, masterReply)
  // The reported master was restarted and is loading its data.
  const loading = await startFakeRedis(a, REDIS_PORT)
  const finder = new MasterFinder([a, b, c], REDIS_PORT, dialLabServer)
  await expect(finder.find()).rejects.toThrow(`${a}: ${a}:${REDIS_PORT} has not responded yet`)
  await startFakeRedis(b, REDIS_PORT, encodeReply(['master', 0, [[c, String(REDIS_PORT), '0']]]))
  const { ip, redis } = await finder.find()
  expect(ip).toBe(b)
  expect(redis.status).toBe('ready')
  redis.disconnect()
  await until('the pending connection is closed', () => loading.size === 0)
})

const replicaOf = (master: string, link = 'connected') => encodeReply(['slave', master, REDIS_PORT, link, 0])

test('accepts the master that a replica follows without asking Sentinel, and not a stale one', async () => {
  const [a, b, c] = freshAddresses()
  await startFakeRedis(a, REDIS_PORT, encodeReply(['master', 0, [[b, String(REDIS_PORT), '0']]]))
  await startFakeRedis(b, REDIS_PORT, encodeReply(['master', 0, []]))
  await startFakeRedis(c, REDIS_PORT, replicaOf(b, 'connecting'), replicaOf(b))
  const dialedPorts = new Set<number>()
  const finder = new MasterFinder([a, b, c], REDIS_PORT, (endpoint) => {
    dialedPorts.add(endpoint.port)
    return dialLabServer(endpoint)
  })
  onTestFinished(() => finder.close())
  let found = ''
  await until('a master is found', async () => {
    const { ip, redis } = await finder.find()
    redis.disconnect()
    found = ip
    return true
  })
  expect({ found, dialedPorts: [...dialedPorts] }).toEqual({ found: b, dialedPorts: [REDIS_PORT] })
})

test('waits on a promoted server for its first replica, instead of leaving it to the next poll', async () => {
  const [a, b, c] = freshAddresses()
  const masterReply = encodeReply(['master', 0, []])
  await startFakeRedis(b, REDIS_PORT, masterReply, encodeReply(1), masterReply)
  await startFakeRedis(c, REDIS_PORT, replicaOf(a), replicaOf(b))
  const finder = new MasterFinder([a, b, c], REDIS_PORT, dialLabServer)
  onTestFinished(() => finder.close())
  const sent = vi.spyOn(ServerConnectionPool.prototype, 'send')
  onTestFinished(() => sent.mockRestore())
  await until('the others name a successor', async () => (await finder.findSuccessor(a)) === b)
  expect(sent).toHaveBeenCalledWith(b, REDIS_PORT, 'WAIT', '1', expect.any(String))
})

test.each([
  ['reuses its standby connections', true, 0],
  ['drops a standby connection whose server is no longer trusted', false, 1],
])('after a failover, %s', async (_, isTrusted, redials) => {
  const [a, b, c] = freshAddresses()
  const masterReply = encodeReply(['master', 0, []])
  await startFakeRedis(a, REDIS_PORT, masterReply)
  await startFakeRedis(b, REDIS_PORT, replicaOf(a), masterReply)
  await startFakeRedis(c, REDIS_PORT, replicaOf(a), replicaOf(b))
  const dialed: string[] = []
  const finder = new MasterFinder([a, b, c], REDIS_PORT, async (endpoint) => {
    const isStandby = endpoint.host === b && !dialed.includes(b)
    dialed.push(endpoint.host)
    return { ...(await dialLabServer(endpoint)), isTrusted: () => isTrusted || !isStandby }
  })
  onTestFinished(() => finder.close())
  const waitForMaster = (expected: string) =>
    until(`${expected} is found`, async () => {
      const { ip, redis } = await finder.find()
      redis.disconnect()
      return ip === expected
    })
  await waitForMaster(a)
  await until('the others name a successor', async () => (await finder.findSuccessor(a)) === b)
  await waitForMaster(b)
  expect(dialed.filter((host) => host !== a)).toHaveLength(2 + redials)
})
