import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { toNotifierWrites } from '../../../../src/admin/settings/notifier/section.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { parseNotifierSections } from '../../../../src/notifier/config/parse.ts'
import type { NotifierStore } from '../../../../src/notifier/store/notifier-store.ts'
import {
  decideSyncAction,
  NotifierSettingsSync,
  readNotifierSettings,
  serializeSections,
} from '../../../../src/notifier/store/settings-sync.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { pagerDutySeverityMigration } from '../../../../src/store/migrations/pagerduty-severity.ts'
import { skip } from '../../../setup/skip.ts'
import { startStore } from '../../../support/redis.ts'
import { configure } from '../../../support/setting-edits.ts'
import { countRuns } from '../../../support/thorough.ts'

let redis: Awaited<ReturnType<typeof startStore>>
let store: NotifierStore
let directory: string
let servers: { paths: InstallPaths; keeper: NotifierSettingsSync }[]

async function publish(version: number, text: string): Promise<boolean> {
  const records = await toNotifierWrites(version, text)
  return (await configure(redis.admin, { records })).outcome === 'OK'
}

beforeAll(async () => {
  redis = await startStore()
  store = await redis.notifier()
})
afterAll(async () => {
  await redis.stop()
})
beforeEach(async () => {
  await redis.admin.del(buildStoreKeys(redis.secrets.prefix).settings)
  directory = mkdtempSync(join(tmpdir(), 'ns-'))
  servers = ['ts01', 'ts02'].map((name) => {
    const paths = resolvePaths(join(directory, name))
    mkdirSync(dirname(paths.netqConfig), { recursive: true })
    return { paths, keeper: new NotifierSettingsSync(paths, createLog('test', 'error')) }
  })
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const filters = (name: string) => `notifier-filters:\n  - name: ${name}\n    output: [None]\n`
const write = (i: number, text: string) => writeFileSync(servers[i]!.paths.netqConfig, text)
const read = (i: number) => readFileSync(servers[i]!.paths.netqConfig, 'utf8')
const sync = async (i: number) => {
  await servers[i]!.keeper.sync(store, publish)
  return (await readNotifierSettings(store)).filters.map(({ name }) => name)
}

describe('NotifierSettingsSync', () => {
  test('uses the default filter and creates no file without settings', async () => {
    expect(await sync(0)).toEqual(['default'])
    expect(readdirSync(dirname(servers[0]!.paths.netqConfig))).toEqual([])
  })

  const toMail = (password: string) =>
    `notifier-integrations:\n  - name: mail\n    type: email\n    server: localhost\n    from: a@example.net\n    to: [b@example.net]\n    user: netq\n    password: ${password}\n`
  const readChannels = async () => (await readNotifierSettings(store)).integrations

  test.each(['$MAIL', '"{{ mail }}"', '!secret mail', '!Ref mail', `\${file:/etc/mail}`])(
    'refuses the new password %s, and keeps the stored one',
    async (password) => {
      write(0, toMail('sesame'))
      await sync(0)
      write(0, toMail(password))
      await sync(0)
      const error = password.startsWith('!') ? /line 8: .*YAML tag/ : /line 8: `password` .*file:PATH/
      expect(servers[0]!.keeper.errors).toEqual([expect.stringMatching(error)])
      expect(await readChannels()).toMatchObject([{ password: 'sesame' }])
    },
  )

  test.each([
    ['$MAIL', '$MAIL'],
    ["'!Ref mail'", '!Ref mail'],
  ])('keeps the password %s that 0.5.0 stored, through edits and a lost store', async (written, password) => {
    const { sections } = await parseNotifierSections(toMail(written), 'netq.yml')
    await publish(0, serializeSections(sections))
    await sync(1)
    write(0, toMail(written))
    await sync(0)
    write(0, toMail(written) + filters('a'))
    expect([await sync(0), await sync(1)]).toEqual([['a'], ['a']])
    await redis.admin.del(buildStoreKeys(redis.secrets.prefix).settings)
    await sync(0)
    expect(servers.flatMap(({ keeper }) => keeper.errors)).toEqual([])
    expect(await readChannels()).toMatchObject([{ password }])
  })

  test('a PagerDuty channel of 0.5.0 keeps WARNING whenever its file returns, and a new one gets ERROR', async () => {
    const toPager = (name: string) => `  - {name: ${name}, type: pagerduty, api_integration_key: k}\n`
    const oldFile = `notifier-integrations:\n${toPager('old')}`
    const keys = buildStoreKeys(redis.secrets.prefix)
    const settle = async () => {
      for (const server of [0, 1, 0, 1]) await sync(server)
      expect(servers.flatMap(({ keeper }) => keeper.errors)).toEqual([])
      return (await readChannels()).map(({ severity }) => severity)
    }
    write(0, oldFile)
    await settle()
    const stored = { settings: await redis.admin.hgetall(keys.settings), thresholds: {} }
    await redis.admin.hset(keys.settings, pagerDutySeverityMigration.migrate(stored).settings!)
    expect(await settle()).toEqual(['WARNING'])
    expect(read(1)).toContain('severity: WARNING')
    const { version } = await store.settings()
    write(0, oldFile)
    expect(await settle()).toEqual(['WARNING'])
    expect((await store.settings()).version).toBe(version)
    write(1, oldFile + toPager('new'))
    expect(await settle()).toEqual(['WARNING', 'ERROR'])
    for (const { paths } of servers) expect(readdirSync(dirname(paths.netqConfig))).toEqual(['netq.yml'])
  })

  test('propagates an edit and keeps the other sections and comments of the file', async () => {
    write(0, filters('a'))
    write(1, '# mine\nnetq-agent:\n  servers: [127.0.0.1]\n')
    expect([await sync(0), await sync(1), await sync(0)]).toEqual([['a'], ['a'], ['a']])
    expect(read(1)).toMatch(/^# mine\nnetq-agent:[\s\S]*name: a/)
    write(1, read(1).replace('name: a', 'name: b'))
    expect([await sync(1), await sync(0), await sync(1)]).toEqual([['b'], ['b'], ['b']])
    expect((await store.settings()).version).toBe(2)
  })

  test('creates a file that is not world-readable', async () => {
    write(0, filters('a'))
    await sync(0)
    await sync(1)
    expect(statSync(servers[1]!.paths.netqConfig).mode & 0o007).toBe(0)
  })

  test('restores the mode and group after an editor changes them', async () => {
    if (process.getuid?.() !== 0) skip('giving a file to a group needs root')
    const { paths, keeper: settingsSync } = servers[0]!
    mkdirSync(dirname(paths.users), { recursive: true })
    writeFileSync(paths.users, 'netq:x:61234:61235::/:/bin/false\nnetqd:x:61238:61239::/:/bin/false\n')
    write(0, filters('a'))
    for (const [mode, gid] of [
      [0o644, 0],
      [0o600, 61_235],
    ] as const) {
      chmodSync(paths.netqConfig, mode)
      chownSync(paths.netqConfig, 0, gid)
      await sync(0)
      const { mode: now, uid, gid: group } = statSync(paths.netqConfig)
      expect([now & 0o777, uid, group]).toEqual([0o640, 0, 61_239])
    }
    await publish(1, JSON.stringify({ 'notifier-filters': [{ name: 'b', output: ['None'] }] }))
    await sync(0)
    expect(statSync(paths.netqConfig)).toMatchObject({ uid: 0, gid: 61_239 })
    expect(settingsSync.errors).toEqual([])
  })

  test('keeps the current settings on all servers if the file is invalid', async () => {
    write(0, filters('a'))
    await sync(0)
    write(0, 'notifier-filters:\n  - {name: b, rul: {}}\n')
    expect(await sync(0)).toEqual(['a'])
    expect(servers[0]!.keeper.errors.join()).toMatch(/netq\.yml, line 2: .*unknown key `rul`/)
    expect(await sync(1)).toEqual(['a'])
    write(0, filters('b'))
    expect(await sync(0)).toEqual(['b'])
    expect(servers[0]!.keeper.errors).toEqual([])
  })

  test('resolves a conflict in favor of the first edit and backs up the other file', async () => {
    write(0, filters('a'))
    await sync(0)
    await sync(1)
    write(0, filters('b'))
    write(1, filters('c'))
    expect([await sync(0), await sync(1)]).toEqual([['b'], ['b']])
    const backups = readdirSync(dirname(servers[1]!.paths.netqConfig)).filter((name) =>
      /^netq\.yml\.\d/.test(name),
    )
    expect(backups).toHaveLength(1)
    expect(readFileSync(join(dirname(servers[1]!.paths.netqConfig), backups[0]!), 'utf8')).toContain(
      'name: c',
    )
  })

  test('propagates the removal of all sections', async () => {
    write(0, filters('a'))
    await sync(0)
    await sync(1)
    write(1, '# none\n')
    expect([await sync(1), await sync(0)]).toEqual([['default'], ['default']])
    expect(read(0)).not.toContain('notifier-filters')
  })

  test('restores a missing or empty file instead of deleting the settings', async () => {
    write(0, filters('a'))
    await sync(0)
    for (const lose of [() => rmSync(servers[0]!.paths.netqConfig), () => write(0, '')]) {
      lose()
      expect(await sync(0)).toEqual(['a'])
      expect(read(0)).toContain('name: a')
    }
    expect((await store.settings()).version).toBe(1)
  })

  test('reports an unreadable or unwritable file and keeps the stored settings', async () => {
    write(0, filters('a'))
    await sync(0)
    const { keeper: settingsSync, paths } = servers[1]!
    const directory = dirname(paths.netqConfig)
    rmSync(directory, { recursive: true, force: true })
    writeFileSync(directory, '')
    expect(await sync(1)).toEqual(['a'])
    expect(settingsSync.errors.join()).toMatch(/netq\.yml could not be written: .*(EEXIST|ENOTDIR)/)
    rmSync(directory)
    mkdirSync(paths.netqConfig, { recursive: true })
    expect(await sync(1)).toEqual(['a'])
    expect(settingsSync.errors.join()).toMatch(/netq\.yml is not a regular file/)
    rmSync(paths.netqConfig, { recursive: true })
    expect(await sync(1)).toEqual(['a'])
    expect(settingsSync.errors).toEqual([])
  })

  test('does not revert changes when two processes sync concurrently', async () => {
    const { paths, keeper: settingsSync } = servers[0]!
    const other = new NotifierSettingsSync(paths, createLog('test', 'error'))
    write(0, filters('f0'))
    await sync(0)
    for (let n = 1; n <= countRuns(100); n++) {
      const text = JSON.stringify({ 'notifier-filters': [{ name: `f${n}`, output: ['None'] }] })
      expect(await publish(n, text)).toBe(true)
      const now = await store.settings()
      const local = { settings: async () => now } as NotifierStore
      const first = other.sync(local, publish)
      // Start the second sync at each await point of the first.
      for (let i = 0; i < n; i++) await undefined
      await Promise.all([first, settingsSync.sync(local, publish)])
      expect(await store.settings()).toEqual({ version: n + 1, text })
      expect(read(0)).toContain(`name: f${n}`)
    }
    expect(readdirSync(dirname(paths.netqConfig))).toEqual(['netq.yml'])
  })

  test('rejects a publish based on an old version', async () => {
    await publish(0, '{}')
    expect(await publish(0, '')).toBe(false)
    expect(await store.settings()).toEqual({ version: 1, text: '{}' })
  })
})

test('decideSyncAction handles each combination on the first sync', () => {
  const digestOf = (text: string) => {
    // Equal texts only need their digest saved.
    expect(decideSyncAction(text, text, '')).toBe('agree')
    return text
  }
  expect(digestOf('x')).toBe('x')
  expect(decideSyncAction('', undefined, '')).toBe('agree')
  expect(decideSyncAction('x', undefined, '')).toBe('publish')
  expect(decideSyncAction('', 'x', '')).toBe('adopt')
  expect(decideSyncAction('y', 'x', '')).toBe('conflict')
})

test('a bug during a sync is logged with its stack and shown as an internal error', async () => {
  const logged: string[] = []
  const log = { ...createLog('test', 'error'), error: (line: string) => void logged.push(line) }
  const settingsSync = new NotifierSettingsSync(servers[0]!.paths, log)
  write(0, filters('a'))
  await settingsSync.sync(store, () => Promise.reject(new TypeError('view is undefined')))
  expect(settingsSync.errors).toEqual([expect.stringContaining('internal error')])
  expect(logged.at(-1)).toMatch(/^view is undefined \[at /)
})
