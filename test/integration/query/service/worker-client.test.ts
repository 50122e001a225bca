import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { writeSecrets } from '../../../../src/config/secrets.ts'
import { ApiError, apiErrors } from '../../../../src/model/messages/errors.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import type { ServerLocation } from '../../../../src/query/service/executor.ts'
import { QueryWorker } from '../../../../src/query/service/worker-client.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { show } from '../../../support/query/fake-reader.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let place: ServerLocation
beforeAll(async () => {
  store = await startStore()
  const root = mkdtempSync(join(tmpdir(), 'ap-'))
  place = { paths: store.ownedBy(resolvePaths(root)), address: store.address }
  writeSecrets(place.paths, store.secrets.key)
})
afterAll(async () => {
  await store.stop()
  rmSync(place.paths.root, { recursive: true })
})

const now = Date.now()
const asked = (question: string, args = {}) => ({ request: { question, args }, at: now, now })

test('a thread answers as its process would, and so that it cannot be answered as it was asked', async () => {
  const apart = new QueryWorker(place)
  onTestFinished(() => apart.close())
  const question = asked('check-bgp')
  expect(await apart.execute(question)).toEqual(await show(question.request, await store.reader(), now))
  await expect(apart.execute(asked('check-bgp', { include: true, tests: '99' }))).rejects.toThrow(ApiError)
})

test('a question that had to wait is answered as of when it is read', async () => {
  const apart = new QueryWorker(place)
  onTestFinished(() => apart.close())
  const { cluster } = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(cluster, 'marker-time', Date.now())
  onTestFinished(async () => void (await store.admin.hdel(cluster, 'marker-time')))
  const came = Date.now() - 60_000
  const { warnings } = await apart.execute({ ...asked('check-bgp'), at: came, now: came })
  // As of when it came, the clock here would be a minute behind that of who wrote the mark.
  expect(warnings.map(({ code }) => code)).not.toContain('clock-behind')
})

test.each([
  ['time', 'for (;;) {}', { seconds: 1, memory: 1024 }, '1 s'],
  ['memory', 'for (const all = []; ; ) all.push({})', { seconds: 200, memory: 100 }, '100 MiB'],
])(
  'what takes more %s than there is for it is given up, and the next is answered',
  async (_, work, limits, limit) => {
    const program = join(place.paths.root, 'thread.mjs')
    writeFileSync(
      program,
      `import { parentPort } from 'node:worker_threads'
    parentPort.on('message', ({ request }) => {
      if (request.question === 'endless') ${work}
      parentPort.postMessage({ response: 'another' })
    })`,
    )
    const apart = new QueryWorker(place, limits, program)
    onTestFinished(() => apart.close())
    await expect(apart.execute(asked('endless'))).rejects.toThrow(
      new ApiError(apiErrors.create('takes-long', { limit })),
    )
    limits.seconds = 200
    expect(await apart.execute(asked('short'))).toBe('another')
  },
)
