import { expect, test } from 'vitest'
import { REDIS_PORT, SENTINEL_PORT } from '../../../../src/store/client/constants.ts'
import { MasterFinder } from '../../../../src/store/ingest/master-discovery.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { encodeReply, startFakeRedis } from '../../../support/fake-redis.ts'
import { until } from '../../../support/until.ts'

test('keeps one connection to a Sentinel that does not answer, however often it asks, and none when it ends', async () => {
  const [a, b, c] = freshAddresses()
  const nobody = encodeReply([c, String(REDIS_PORT)])
  const silent = await startFakeRedis(a, SENTINEL_PORT)
  const others = [
    await startFakeRedis(b, SENTINEL_PORT, nobody),
    await startFakeRedis(c, SENTINEL_PORT, nobody),
  ]
  const warnings: string[] = []
  const note = ({ name }: Error) => warnings.push(name)
  process.on('warning', note)
  const finder = new MasterFinder([a, b, c], REDIS_PORT)
  const end = Date.now() + 2500
  const whys = new Set<string>()
  // A look that this process is late for has another reason.
  while (Date.now() < end) {
    whys.add(await finder.find().then(() => 'found', String))
    expect(silent.size).toBeLessThanOrEqual(2)
  }
  expect(whys).not.toContain('found')
  expect([...whys].join()).toContain(`${c}: ${c}:${REDIS_PORT} refused the connection`)
  finder.close()
  await until('all connections are closed', () => [silent, ...others].every(({ size }) => size === 0))
  process.off('warning', note)
  expect(warnings).toEqual([])
})

test('an agent that was away when HA was turned off finds the server that went on alone, if it knows its cluster', async () => {
  const [a, b, c] = freshAddresses()
  await startFakeRedis(b, REDIS_PORT, encodeReply(['master', 0, []]))
  const stranger = new MasterFinder([a, b, c], REDIS_PORT)
  await expect(stranger.find()).rejects.toThrow(/Sentinel at .* refused the connection/)
  const member = new MasterFinder([a, b, c], REDIS_PORT, undefined, () => true)
  await until('it is found', async () => {
    const { ip, redis } = await member.find()
    redis.disconnect()
    return ip === b
  })
  // While a Sentinel names anybody, the master is for the Sentinels to say.
  await startFakeRedis(a, SENTINEL_PORT, encodeReply([c, String(REDIS_PORT)]))
  for (let i = 0; i < 20; i++) await expect(member.find()).rejects.toThrow(/Sentinel at/)
})

test('a proxy in the place of the servers is said to be another program, in words of ours', async () => {
  const [a] = freshAddresses()
  for (const port of [SENTINEL_PORT, REDIS_PORT])
    await startFakeRedis(a, port, 'HTTP/1.1 400 Bad Request\r\n\r\n')
  const why = (port: number) =>
    `${a}:${port} answers, and not as Redis does: another program is there, or a proxy`
  const found = new MasterFinder([a], REDIS_PORT).find()
  await expect(found).rejects.toThrow(why(REDIS_PORT))
  const { tried } = await new MasterFinder([a], REDIS_PORT).checkOtherSentinels('')
  expect(tried[a]?.why).toBe(`Sentinel at ${why(SENTINEL_PORT)}`)
})

test('who does not answer is named once', async () => {
  const [a] = freshAddresses()
  await startFakeRedis(a, SENTINEL_PORT, '')
  const { tried } = await new MasterFinder([a], REDIS_PORT).checkOtherSentinels('')
  expect(tried[a]?.why).toBe(`Sentinel at ${a}:${SENTINEL_PORT} did not answer within 0.8 s`)
})

test('what is no answer of a Redis or a Sentinel is named, and no name is connected to', async () => {
  const [a, b, c] = freshAddresses()
  const finder = new MasterFinder([a, b, c], REDIS_PORT)
  await startFakeRedis(a, SENTINEL_PORT, encodeReply(['evil.example.net', '6379']))
  await startFakeRedis(b, SENTINEL_PORT, encodeReply(1))
  const { tried: learned, agree } = await finder.checkOtherSentinels(c)
  expect(agree).toBe(false)
  for (const server of [a, b])
    expect(learned[server]?.why).toMatch(
      new RegExp(`^Sentinel at ${server}:${SENTINEL_PORT} answered what is no address \\(`),
    )
  const [alone] = freshAddresses()
  await startFakeRedis(alone, REDIS_PORT, encodeReply(1), encodeReply([]), encodeReply([['master']]))
  for (let times = 0; times < 3; times++) {
    const found = new MasterFinder([alone], REDIS_PORT).find()
    await expect(found).rejects.toThrow(`${alone}: answered what is no role (`)
  }
})

test('who is named and says nothing holds up no search: another that was promoted is found, or it itself later', async () => {
  const [a, b, c] = freshAddresses()
  const named = encodeReply([a, String(REDIS_PORT)])
  for (const server of [a, b, c]) await startFakeRedis(server, SENTINEL_PORT, named)
  // It was killed and started again, and loads its data.
  const loading = await startFakeRedis(a, REDIS_PORT)
  const finder = new MasterFinder([a, b, c], REDIS_PORT)
  await expect(finder.find()).rejects.toThrow(`${a}: ${a}:${REDIS_PORT} has not answered yet`)
  await startFakeRedis(b, REDIS_PORT, encodeReply(['master', 0, [[c, String(REDIS_PORT), '0']]]))
  const { ip, redis } = await finder.find()
  expect(ip).toBe(b)
  expect(redis.status).toBe('ready')
  redis.disconnect()
  await until('nothing of the search is left', () => loading.size === 0)
})
