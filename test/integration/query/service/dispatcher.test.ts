import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { ensureSecrets, writeSecrets } from '../../../../src/config/secrets.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { QueryDispatcher } from '../../../../src/query/service/dispatcher.ts'
import { ADMIN_USER } from '../../../../src/store/client/constants.ts'
import { generateApiToken } from '../../../../src/store/settings/api-tokens.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'

test('what cannot be answered is told from a no, and a Redis that is not running is named', async () => {
  const root = mkdtempSync(join(tmpdir(), 'l-'))
  const [address] = freshAddresses()
  const copy = new QueryDispatcher(resolvePaths(root), address)
  try {
    ensureSecrets(resolvePaths(root))
    // Of what judges, 1 would say that something is wrong with the network.
    const then = { around: true, 'text-time': '2x' } as const
    expect(await copy.show({ question: 'check-bgp', args: then })).toMatchObject({
      status: 400,
      exitStatus: 3,
    })
    expect(await copy.show({ question: 'bgp', args: then })).not.toHaveProperty('exitStatus')
    await expect(copy.show({ question: 'agents', args: {} })).rejects.toThrow(
      `the Redis of this server cannot be asked: ${resolvePaths(root).redisSocket} refused the connection (not running). ` +
        'What is done about it: netq config ts show server config',
    )
  } finally {
    copy.close()
    rmSync(root, { recursive: true })
  }
})

test('a question is answered though Redis hangs up on it, as it does when it gets another role', async () => {
  const store = await startStore()
  const root = mkdtempSync(join(tmpdir(), 'l-'))
  const paths = store.ownedBy(resolvePaths(root))
  mkdirSync(dirname(paths.secrets), { recursive: true })
  writeSecrets(paths, store.secrets.key)
  const copy = new QueryDispatcher(paths, store.address)
  onTestFinished(async () => {
    copy.close()
    await store.stop()
    rmSync(root, { recursive: true })
  })
  const login = ['-s', store.admin.options.path!, '--user', ADMIN_USER, '--pass', 'none', '--no-auth-warning']
  const shown = async (question: string) =>
    text(Readable.from((await copy.show({ question, args: {} })).body))
  for (const ask of [() => shown('agents'), () => shown('check-all'), () => copy.token(generateApiToken())]) {
    const before = await ask()
    // Nothing else is done here meanwhile: so the question goes into a connection that has ended.
    execFileSync('redis-cli', [...login, 'CLIENT', 'KILL', 'TYPE', 'normal'])
    expect(await ask()).toEqual(before)
  }
})
