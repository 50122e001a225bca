import { execFileSync } from 'node:child_process'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

const HOSTS = Array.from({ length: 45 }, (_, i) => `leaf${i}`)
/** Texts that resemble the protocol, span many chunks, or split a character between two. */
const NOTES = ['', '$-1', '*2', '+OK', 'é€😀'.repeat(30), 'x'.repeat(150_000)]

let store: Awaited<ReturnType<typeof startStore>>
beforeEach(async () => {
  store = await startStore()
  const { state } = buildStoreKeys(store.secrets.prefix)
  for (const host of HOSTS)
    for (const [i, note] of NOTES.entries())
      await store.admin.hset(
        state('link', host),
        `${note.slice(0, 9)}\r${i}`,
        `1 2 ${JSON.stringify({ note })}`,
      )
})
afterEach(() => store.stop())

const countReaders = async () =>
  String(await store.admin.client('LIST')).match(/cmd=h(vals|mget|keys)/g)?.length
const expected = HOSTS.flatMap((host) => NOTES.map((note) => `${host} ${note}`)).sort()

async function scan(options, onPage = async (_hostname) => {}) {
  const found = []
  for await (const { hostname, rows } of (await store.reader()).scan(['link'], HOSTS, options)) {
    found.push(...rows.map(({ row }) => `${hostname} ${row.note}`))
    await onPage(hostname)
  }
  return found.sort()
}

test.each([{}, { isWanted: () => true }])(
  'reads many tables, and closes its connection (%o)',
  async (filter) => {
    await store.admin.config('RESETSTAT')
    expect(await scan({ ...filter, ignoresKeys: true })).toEqual(expected)
    expect(await store.admin.info('stats')).toContain('total_connections_received:2\r')
    await until('it is closed', async () => (await countReaders()) === undefined)
  },
)

test('skips a row that is deleted after its key was listed', async () => {
  const { state } = buildStoreKeys(store.secrets.prefix)
  const isWanted = () => {
    const login = ['-s', store.paths.redisSocket, '--user', store.admin.options.username, '--pass', 'none']
    if (!isWanted.hasRun)
      execFileSync('redis-cli', [...login, 'del', state('link', 'leaf0')], { stdio: 'ignore' })
    isWanted.hasRun = true
    return true
  }
  const others = expected.filter((line) => !line.startsWith('leaf0 '))
  expect(await scan({ isWanted, ignoresKeys: true })).toEqual(others)
})

test('loses no row if its connection is closed', async () => {
  const found = await scan({ ignoresKeys: true }, async (hostname) => {
    if (hostname !== 'leaf3') return
    const [, id] = /id=(\d+).*cmd=hvals/.exec(await store.admin.client('LIST'))
    await store.admin.client('KILL', 'ID', id)
  })
  expect(found).toEqual(expected)
})

test.each(['\n', '\r\n'])('loses no row if the last value of a reply contains %j', async (lineBreak) => {
  const { state } = buildStoreKeys(store.secrets.prefix)
  await store.admin.del(state('link', 'leaf44'))
  await store.admin.hset(state('link', 'leaf44'), 'a', `1 2 {${lineBreak}"note":"a"}`)
  const others = expected.filter((line) => !line.startsWith('leaf44 '))
  expect(await scan({ ignoresKeys: true })).toEqual([...others, 'leaf44 a'].sort())
})
