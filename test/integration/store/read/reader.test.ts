import { afterEach, beforeEach, expect, test } from 'vitest'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { startStore } from '../../../support/redis.ts'
import { testAtScale } from '../../../support/thorough.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeEach(async () => {
  store = await startStore()
})
afterEach(() => store.stop())

/** Writes `amount` route rows for a host directly to the store. */
async function storeRoutes(host: string, amount: number): Promise<void> {
  const key = buildStoreKeys(store.secrets.prefix).state('route', host)
  for (let i = 0; i < amount; i += 10_000) {
    const fields: string[] = []
    for (let n = i; n < Math.min(amount, i + 10_000); n++)
      fields.push(`${host} ${n}`, `1 2 ${JSON.stringify({ prefix: `p${n}` })}`)
    await store.admin.hset(key, ...fields)
  }
}
/** Returns how many times Redis has run a command. */
async function countCalls(command: string): Promise<number> {
  const stats = await store.admin.info('commandstats')
  return Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(stats)?.[1] ?? 0)
}

test('reads a large table in pages, and returns every row exactly once', async () => {
  const amounts = { few: 3, huge: 60_000, half: 2500, other: 2000, none: 0, last: 1 }
  for (const [host, amount] of Object.entries(amounts)) await storeRoutes(host, amount)
  const reader = await store.reader()
  const hosts = Object.keys(amounts)
  const [rows = []] = await reader.rows(['route'], hosts)
  for (const [host, amount] of Object.entries(amounts)) {
    const hostRows = rows.filter(({ hostname }) => hostname === host)
    expect(new Set(hostRows.map(({ row }) => row.prefix)).size, host).toBe(amount)
    expect(hostRows, host).toHaveLength(amount)
  }
  // The large table is scanned in pages, and the others are read whole.
  expect(await countCalls('hscan')).toBeGreaterThanOrEqual(12)
  expect(await countCalls('hgetall')).toBe(4)
})

test('without keys, reads the table of a leaf in one command, and still pages a larger one', async () => {
  const amounts = { few: 3, leaf: 10_000, huge: 60_000 }
  for (const [host, amount] of Object.entries(amounts)) await storeRoutes(host, amount)
  await store.admin.config('RESETSTAT')
  const counts: Record<string, number> = {}
  const pages = (await store.reader()).scan(['route'], Object.keys(amounts), { ignoresKeys: true })
  for await (const { hostname, rows } of pages) counts[hostname] = (counts[hostname] ?? 0) + rows.length
  expect(counts).toEqual(amounts)
  expect(await countCalls('hvals')).toBe(2)
})

test('with a key filter, fetches only the matching rows', async () => {
  for (const [host, amount] of Object.entries({ few: 3000, huge: 60_000, none: 3 }))
    await storeRoutes(host, amount)
  const reader = await store.reader()
  const isWanted = (key: string) => key.endsWith(' 7') || key.endsWith(' 2999')
  const [rows = []] = await reader.rows(['route'], ['few', 'huge', 'none'], undefined, isWanted)
  expect(rows.map(({ hostname, row }) => `${hostname} ${row.prefix}`).sort()).toEqual([
    'few p2999',
    'few p7',
    'huge p2999',
    'huge p7',
  ])
  expect([await countCalls('hgetall'), await countCalls('hkeys'), await countCalls('hmget')]).toEqual([
    0, 2, 1,
  ])
})

test('scans hosts and tables in the given order, in pages, and parses only the wanted rows', async () => {
  for (const [host, amount] of Object.entries({ few: 3, huge: 9000 })) await storeRoutes(host, amount)
  const { state } = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(state('link', 'huge'), 'swp1', '1 2 {}', 'bad', '1 2 {', 'unwanted', '1 2 {')
  const missing: string[] = []
  const pages = await Array.fromAsync(
    (await store.reader()).scan(['route', 'link'], ['huge', 'none', 'few'], {
      isWanted: (key) => key !== 'unwanted',
      isWantedText: (json) => !json.includes('"p1"'),
      onMissing: (host, reason) => missing.push(`${host} ${reason}`),
    }),
  )
  const groups = Map.groupBy(pages, ({ hostname, table }) => `${hostname} ${table}`)
  expect([...groups].map(([name, group]) => `${name} ${group.flatMap(({ rows }) => rows).length}`)).toEqual([
    'huge route 8999',
    'huge link 1',
    'few route 2',
  ])
  expect(Math.max(...pages.map(({ rows }) => rows.length))).toBeLessThanOrEqual(2000)
  expect(missing).toEqual(['huge no-row'])
})

test("reads megabyte rows in small pages, to stay within Redis' output limit", async () => {
  const { admin, secrets } = store
  const { state } = buildStoreKeys(secrets.prefix)
  const long = `1 2 ${JSON.stringify({ prefix: 'p'.repeat(1_000_000) })}`
  const hosts = Array.from({ length: 10 }, (_, i) => `leaf${i}`)
  for (const host of hosts) for (let i = 0; i < 3; i++) await admin.hset(state('route', host), `${i}`, long)
  await admin.config('SET', 'client-output-buffer-limit', 'normal 10mb 10mb 1')
  const [rows = []] = await (await store.reader()).rows(['route'], hosts)
  expect(rows).toHaveLength(30)
})

testAtScale('limits a result to 64 MiB by dropping the largest host, and reports it', async () => {
  const { admin, secrets } = store
  const { state } = buildStoreKeys(secrets.prefix)
  const long = `1 2 ${JSON.stringify({ interface: 'x'.repeat(1_000_000) })}`
  for (let i = 0; i < 70; i++) await admin.hset(state(i % 2 ? 'link' : 'route', 'rogue'), `${i}`, long)
  for (const host of ['leaf01', 'leaf02'])
    await admin.hset(state('link', host), 'swp1', '1 2 {"interface":"swp1"}')
  const missing: string[] = []
  const read = async (...hosts: string[]) =>
    (await store.reader()).rows(['route', 'link'], hosts, (host, reason) => missing.push(`${host} ${reason}`))
  const [routes = [], links = []] = await read('rogue', 'leaf02', 'leaf01')
  expect([...routes, ...links].map(({ hostname }) => hostname)).toEqual(['leaf02', 'leaf01'])
  expect(missing).toEqual(['rogue no-room'])
  // When queried alone, the host gets the rows that fit.
  expect((await read('rogue')).flat()).toHaveLength(68)
  expect(missing).toEqual(['rogue no-room', 'rogue no-room'])
})

test('returns each stable row exactly once from a table that changes during the scan', async () => {
  await storeRoutes('huge', 20_000)
  const key = buildStoreKeys(store.secrets.prefix).state('route', 'huge')
  const reader = await store.reader()
  const pendingRead = reader.rows(['route'], ['huge'])
  let isDone = false
  void pendingRead.finally(() => {
    isDone = true
  })
  for (let n = 0; !isDone; n++) {
    await store.admin.hset(key, ...Array.from({ length: 200 }, (_, i) => [`new ${n} ${i}`, '1 2 {}']).flat())
    await store.admin.hdel(key, `huge ${n % 10_000}`)
  }
  const prefixes = (await pendingRead)
    .flat()
    .flatMap(({ row }) => (row.prefix === undefined ? [] : [row.prefix]))
  expect(new Set(prefixes).size).toBe(prefixes.length)
  for (let n = 10_000; n < 20_000; n++) expect(prefixes.includes(`p${n}`), `p${n}`).toBe(true)
})
