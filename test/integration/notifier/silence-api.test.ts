import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import Fastify, { type FastifyInstance } from 'fastify'
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { editNotifierSettings } from '../../../src/admin/settings/notifier/editor.ts'
import { registerNotifierEditRoute } from '../../../src/admin/settings/notifier/handlers.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { compileGlob, convertGlobToRegex } from '../../../src/base/text/parse/glob.ts'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { findCommand } from '../../../src/cli/parse/match.ts'
import { registerNotifierRoutes } from '../../../src/notifier/api.ts'
import { ChangeWindowEditor } from '../../../src/notifier/change-windows.ts'
import { resolveWindow } from '../../../src/notifier/config/silence-requests.ts'
import { ReceiverQueue } from '../../../src/notifier/dispatch/receiver-queue.ts'
import { findSilence, routeEvent } from '../../../src/notifier/dispatch/routing.ts'
import { registerSilenceRoutes } from '../../../src/notifier/silence-api.ts'
import { createLocalMasterStore } from '../../../src/notifier/store/master-proxy.ts'
import type { NotifierStore } from '../../../src/notifier/store/notifier-store.ts'
import { SettingsCache } from '../../../src/notifier/store/settings-cache.ts'
import { NotifierSettingsSync, readNotifierSettings } from '../../../src/notifier/store/settings-sync.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { addSilenceRoute } from '../../../src/protocol/notifier/routes.ts'
import { listRegexMatches } from '../../../src/settings/notifier/rule-problems.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { LocalStoreReader } from '../../../src/store/read/reader.ts'
import { AGENT_SECRET } from '../../support/acceptance.ts'
import { startStore } from '../../support/redis.ts'
import { createSingleServer } from '../../support/setting-edits.ts'
import { until } from '../../support/until.ts'

let redis: Awaited<ReturnType<typeof startStore>>
let store: NotifierStore
let reader: LocalStoreReader
let api: FastifyInstance
let windows: ChangeWindowEditor
const commands = buildCommands([])
const directory = mkdtempSync(join(tmpdir(), 'silence-'))
const paths = resolvePaths(directory)
const log = createLog('test', 'error')
const settingsSync = new NotifierSettingsSync(paths, log)

beforeAll(async () => {
  redis = await startStore()
  store = await redis.notifier()
  reader = new LocalStoreReader({
    get: async () => ({ redis: redis.admin, keys: buildStoreKeys(redis.secrets.prefix) }),
  })
  const port = batchLineEncoders.put('link', 'swp1', JSON.stringify({ interface: 'swp1' }))
  for (const host of ['leaf01', 'leaf02', 'spine01']) {
    await redis.admin.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now(), AGENT_SECRET)
    await redis.admin.call('FCALL', 'netq_push', 0, host, 'bb', 0, 1, Date.now(), '', port)
  }
  const deps = {
    paths,
    log,
    settingsSync,
    local: { store: async () => store, reader: () => reader },
    services: { running: async () => undefined },
    view: async () => ({ formed: false }),
    master: async () => createLocalMasterStore(store, async () => {}),
    cluster: createSingleServer(redis),
    editSettings: (edit) => editNotifierSettings(deps, edit),
    resolvePerson: () => 'root',
  } as never
  api = Fastify().setErrorHandler((error: Error, _, reply) => reply.send(`Refused: ${error.message}`))
  registerNotifierRoutes(api, deps)
  registerNotifierEditRoute(api, deps)
  registerSilenceRoutes(api, deps)
  windows = new ChangeWindowEditor(deps)
})
afterAll(async () => {
  await redis.stop()
  rmSync(directory, { recursive: true })
})
beforeEach(async () => {
  await redis.admin.del(buildStoreKeys(redis.secrets.prefix).settings)
  rmSync(directory, { recursive: true })
  mkdirSync(dirname(paths.netqConfig), { recursive: true })
})

async function netq(line: string): Promise<string> {
  const found = findCommand(commands, line.split(' '))
  if (!('command' in found && 'request' in found.command)) throw new Error(JSON.stringify(found))
  const { path, body } = found.command.request(found.args)
  return (await api.inject({ method: 'POST', url: path, payload: body! })).body
}

async function isSilenced(hostname: string, time = Date.now(), port = 'swp1'): Promise<boolean> {
  const event = { hostname, time, type: 'Link', subject: `Link ${hostname} ${port}` } as never
  return findSilence(event, await readNotifierSettings(store)) !== undefined
}

const ADD = 'add notifier'
const START = '2099-01-15T22:00:00Z'

test('a wildcard silences the nodes that it names, until the same pattern ends it', async () => {
  expect(await netq('silence leaf* for 2h comment new optics')).toContain('2 nodes: leaf01, leaf02.')
  expect(await reader.silences()).toMatchObject([{ by: 'root', comment: 'new optics' }])
  expect([await isSilenced('leaf02'), await isSilenced('spine01')]).toEqual([true, false])
  expect(await netq('unsilence leaf01')).toMatch(/^Refused: No silence/)
  await netq(`silence leaf* from ${START} for 1h`)
  expect(await netq('unsilence leaf*')).toMatch(
    /^Deleted silence silence-1.\nThe silence silence-2 .* remains/,
  )
  expect(await isSilenced('leaf02')).toBe(false)
  await netq('unsilence silence-2')
  expect(await reader.silences()).toEqual([])
})

test('a change ends its own silence, and not one with the same comment', async () => {
  const change = { name: 'rack7', nodes: 'leaf01', by: 'bob', hasSilence: true } as never
  const payload = { hostnames: 'leaf02', for: '1h', comment: 'until netq change end rack7' }
  await api.inject({ method: 'POST', url: addSilenceRoute.path, payload })
  await windows.open(change, Date.now() + 60_000)
  await windows.open(change, Date.now() + 120_000)
  expect((await reader.silences()).map((silence) => silence.change)).toEqual([undefined, 'rack7'])
  await windows.close(change)
  expect([await isSilenced('leaf01'), await isSilenced('leaf02')]).toEqual([false, true])
})

test("a threshold rule's silence matches no event, and ends by its name", async () => {
  const silence = { name: 'quiet-cpu', rule: { rule: 'cpu' }, until: START }
  writeFileSync(paths.netqConfig, JSON.stringify({ 'notifier-silences': [silence] }))
  await netq('silence leaf02 for 1h')
  expect(await reader.silences()).toMatchObject([{ rule: { rule: 'cpu' } }, { name: 'silence-1' }])
  expect(await isSilenced('leaf01')).toBe(false)
  expect(await netq('unsilence quiet-cpu')).toMatch(/^Deleted silence quiet-cpu/)
  expect(await reader.silences()).toMatchObject([{ name: 'silence-1' }])
})

test('a silence of an interface leaves the others alone', async () => {
  expect(await netq('silence leaf01,spine01 interface swp1 for 2h')).toContain('1 interface name: swp1.')
  expect([await isSilenced('spine01'), await isSilenced('spine01', Date.now(), 'swp11')]).toEqual([
    true,
    false,
  ])
})

test.each([
  `silence leaf01 from ${START} for 2h`,
  `silence leaf01 for 2h from ${START}`,
  'silence leaf01 from 2099-01-15 22:00 until 00:00',
  `silence leaf01 from ${START} until 24:00`,
  `${ADD} silence hostname leaf01 from ${START} until 2099-01-16T00:00:00Z`,
])('%s holds only in its window', async (line) => {
  expect(await netq(line)).toContain(`from ${START} until 2099-01-16T00:00:00Z`)
  const states = [-1, 0, 7_199_999, 7_200_000].map((ms) => isSilenced('leaf01', Date.parse(START) + ms))
  expect(await Promise.all(states)).toEqual([false, true, true, false])
})

test.each([
  ['12:00', '2030-01-15T22:00Z'],
  ['22:05', '2030-01-15T22:00Z'],
  ['23:30', '2030-01-16T22:00Z'],
])('at %s, `from 22:00` is %s', (clock, start) => {
  const window = resolveWindow(
    { hostnames: '*', from: '22:00', until: '02:00' },
    Date.parse(`2030-01-15T${clock}Z`),
  )
  expect(window).toEqual({ from: Date.parse(start), until: Date.parse(start) + 4 * 3_600_000 })
})

test.each([
  [`${ADD} silence hostname leaf* for 2h`, "Write 'leaf.*'"],
  [`${ADD} silence hostname leaf0? from ${START} for 2h`, "Write 'leaf0.'"],
  [`${ADD} silence hostname * for 2h`, "Write '.*'"],
  [`${ADD} silence hostname leaf01,leaf02 for 2h`, "Write 'leaf01|leaf02'"],
  [`add filter a rule type BGP`, "Write 'BgpSession'"],
  [`add filter a rule type link,mlag`, "Write 'Link|ClagSession'"],
  [`add filter a rule severity error|critical`, "Write 'ERROR|CRITICAL'"],
  [`add filter a rule ifname swp*`, "Write 'swp.*'"],
  [`add filter a rule message down`, "write '.*down.*'"],
  ['silence leaf.* for 2h', "Write 'leaf*'"],
  ['silence leaf0[4-1] for 2h', 'must ascend'],
  [`silence leaf01 from ${START} until 2098-01-01T00:00Z`, 'must end after its start'],
])('%s is refused', async (line, advice) => {
  expect(await netq(line)).toContain(advice)
  expect((await store.settings()).version).toBe(0)
})

test.each([
  [`${ADD} silence hostname leaf0*1 for 2h`, '1 node: leaf01.'],
  [`add filter a rule type (?i)bgp.*`, '1 event type: BgpSession.'],
  [`add filter a rule severity error`, 'levels: ERROR, CRITICAL.'],
  [`add filter a rule type Link|BGP`, 'Warning: no event has the type BGP'],
  [`add filter a after default rule type Link`, 'Warning: no event reaches the filter a'],
  [`add filter a rule ifname peerlink*`, "Write 'peerlink.*'"],
  [`add filter a rule hostname leaf09*`, "Write 'leaf09.*'"],
  ['silence leaf1 for 2h', 'Similar names: leaf01'],
  ['silence leaf01,laef02 for 2h', 'Warning: no node matches the rule hostname laef02'],
  ['silence role=leaf for 2h', 'Warning: no node matches role=leaf'],
  ['silence leaf01 interface swp9 for 2h', 'Warning: no interface matches swp9'],
])('%s reports what it matches', async (line, report) => {
  expect(await netq(line)).toContain(report)
  expect((await store.settings()).version).toBe(1)
})

test('a rule in netq.yml that cannot match loads with a warning, and blocks no command', async () => {
  writeFileSync(paths.netqConfig, 'notifier-filters:\n- {name: a, rule: {type: BGP, hostname: exit01}}\n')
  expect(await netq('silence leaf01 for 1h')).toMatch(/^Silenced leaf01 until/)
  const overview = await netq('show channels')
  expect(overview).toContain("line 2: no event has the type BGP. Write 'BgpSession'")
  expect(overview).toContain('no node matches the rule hostname exit01')
})

test.each(['silence leaf01 for 1h', `${ADD} silence hostname leaf01 for 1h`])(
  '`%s` suppresses nothing after the correction of a clock that was ahead',
  async (command) => {
    const { cluster } = buildStoreKeys(redis.secrets.prefix)
    const errorMs = 365 * 86_400_000
    const ahead = Date.now() + errorMs
    await redis.admin.hset(cluster, 'marker-time', ahead, 'clock-jump', `${ahead} ${errorMs}`)
    const clock = vi.spyOn(Date, 'now').mockReturnValue(ahead)
    const output = await netq(command).finally(() => clock.mockRestore())
    await redis.admin.hdel(cluster, 'marker-time', 'clock-jump')
    expect(output).not.toContain(' from ')
    expect([await isSilenced('leaf01', ahead - 10_000), await isSilenced('leaf01')]).toEqual([true, false])
  },
)

test.each(['a*', 'a.b', 'a?b', '[!a]*', '[a-c]1', 'a[', '[!]', '[]a]1', '[^a]1', 'a+'])(
  'the glob %s keeps its meaning as a stored rule',
  (glob) => {
    const names = ['a', 'aa', 'a.b', 'axb', 'a1', 'b1', 'a[', '[!]', ']1', '^1', 'a+']
    expect(listRegexMatches(convertGlobToRegex(glob), names)).toEqual(names.filter(compileGlob(glob)))
  },
)

test('a silence holds for the very next event, without a poll in between', async () => {
  const cache = new SettingsCache(() => 'unused')
  await cache.load(store, () => reader.agents())
  const fakeChannel = {
    send: async ({ length }: readonly unknown[]) => ({ accepted: length }),
    close: async () => {},
  }
  const queue = new ReceiverQueue({
    integration: 'syslog',
    channel: fakeChannel,
    log,
    record: () => {},
    flushStore: async () => {},
    route: (event) => routeEvent(event, cache.current!).get('syslog'),
    refreshSettings: () => cache.refresh(store, () => reader.agents()),
  })
  await netq('silence leaf01 for 1h')
  for (const status of ['Fresh', 'Rotten'])
    await store.writeObservations([{ table: 'agent', host: 'leaf01', key: 'leaf01', row: { status } }])
  await until('the event is recorded', async () => {
    await queue.step(store, new AbortController().signal)
    return (await reader.notifications()).length > 0
  })
  expect(await reader.notifications()).toMatchObject([{ outcome: 'silenced' }])
})
