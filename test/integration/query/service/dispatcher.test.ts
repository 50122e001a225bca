import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { ensureSecrets, writeSecrets } from '../../../../src/base/config/secrets.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { CONTINUOUS_CHECKS_QUERY, classifyQuery } from '../../../../src/protocol/query/specs.ts'
import { encodeCursor } from '../../../../src/query/core/page-cursor.ts'
import { QueryDispatcher } from '../../../../src/query/service/dispatcher.ts'
import { ADMIN_USER } from '../../../../src/store/client/constants.ts'
import { generateApiToken } from '../../../../src/store/settings/tokens.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'

test('distinguishes an invalid check from a failed one, and reports that Redis is not running', async () => {
  const root = mkdtempSync(join(tmpdir(), 'l-'))
  const [address] = freshAddresses()
  const dispatcher = new QueryDispatcher(resolvePaths(root), address, createLog('netqd'))
  try {
    ensureSecrets(resolvePaths(root))
    // For a check, exit status 1 would mean that the network has a fault.
    const pastArgs = { around: true, 'text-time': '2x' } as const
    expect(await dispatcher.show({ question: 'check-bgp', args: pastArgs }, 'past')).toMatchObject({
      status: 400,
      exitStatus: 3,
    })
    expect(await dispatcher.show({ question: 'bgp', args: pastArgs }, 'past')).not.toHaveProperty(
      'exitStatus',
    )
    // A cursor cannot turn a live query into a history query, which has its own queue and limits.
    const live = { question: 'bgp', args: {} }
    const page = { limit: 1, cursor: encodeCursor(live, { hostname: 'leaf01', key: 'a', at: 1 }) }
    await expect(dispatcher.show({ ...live, page }, 'now')).rejects.toThrow('cannot query the local Redis')
    await expect(dispatcher.show({ question: 'agents', args: {} }, 'now')).rejects.toThrow(
      `cannot query the local Redis: ${resolvePaths(root).redisSocket} refused the connection (not running). ` +
        'To see the recovery status, run: netq config ts show server config',
    )
  } finally {
    dispatcher.close()
    rmSync(root, { recursive: true })
  }
})

async function startDispatcher() {
  const store = await startStore()
  const root = mkdtempSync(join(tmpdir(), 'l-'))
  const paths = store.ownedBy(resolvePaths(root))
  mkdirSync(dirname(paths.secrets), { recursive: true })
  writeSecrets(paths, store.secrets.key)
  const dispatcher = new QueryDispatcher(paths, store.address, createLog('netqd'))
  onTestFinished(async () => {
    dispatcher.close()
    await store.stop()
    rmSync(root, { recursive: true })
  })
  return { store, dispatcher }
}

test('answers a poll of the monitor before a check that arrived earlier', async () => {
  const { dispatcher } = await startDispatcher()
  const finished: string[] = []
  const requests = [
    { question: 'check-all', args: {} },
    { question: CONTINUOUS_CHECKS_QUERY, args: { sequence: '0' } },
  ]
  await Promise.all(
    requests.map(async (request) => {
      const { status } = await dispatcher.show(request, classifyQuery(request))
      finished.push(`${request.question} ${status}`)
    }),
  )
  expect(finished).toEqual([`${CONTINUOUS_CHECKS_QUERY} 200`, 'check-all 200'])
})

test('retries a query when Redis closes the connection, as it does on a role change', async () => {
  const { store, dispatcher } = await startDispatcher()
  const login = ['-s', store.admin.options.path!, '--user', ADMIN_USER, '--pass', 'none', '--no-auth-warning']
  const runQuery = async (question: string) =>
    text(
      Readable.from(
        (await dispatcher.show({ question, args: {} }, classifyQuery({ question, args: {} }))).body,
      ),
    )
  for (const run of [
    () => runQuery('agents'),
    () => runQuery('check-all'),
    () => dispatcher.token(generateApiToken()),
  ]) {
    const before = await run()
    // This blocks the event loop, so the next query is written to an already closed connection.
    execFileSync('redis-cli', [...login, 'CLIENT', 'KILL', 'TYPE', 'normal'])
    expect(await run()).toEqual(before)
  }
})
