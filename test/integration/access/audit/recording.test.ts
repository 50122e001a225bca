import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest'
import { describeAppliedChanges } from '../../../../src/access/audit/applied-changes.ts'
import { AuditRecorder } from '../../../../src/access/audit/recorder.ts'
import { expireAuditEntries } from '../../../../src/access/audit/retention.ts'
import { setLimit as editLimit } from '../../../../src/admin/settings/limits/section.ts'
import type { SpooledAuditEntry } from '../../../../src/protocol/access/audit.ts'
import { type AuditEvent, MAX_AUDIT_ENTRIES } from '../../../../src/protocol/access/audit-events.ts'
import type { QueryDataSources } from '../../../../src/query/core/handler.ts'
import { executeQuery } from '../../../../src/query/service/registry.ts'
import { SETTING_WRITE_RPCS } from '../../../../src/settings/setting-writes.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import type { StoreHandle } from '../../../../src/store/client/local-connection.ts'
import { readAuditLog, readLimitsWithAuditDays } from '../../../../src/store/read/audit-log.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { startStore } from '../../../support/redis.ts'
import { createWriteContext } from '../../../support/setting-edits.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 86_400_000
const log = { debug() {}, info() {}, warning() {}, error() {} }
const command = { user: 'alice', source: 'local', action: 'netq config ts backup' } as const
const change: AuditEvent = { ...command, result: 'succeeded' }

let store: Awaited<ReturnType<typeof startStore>>
let handle: StoreHandle
let directory: string
let spoolPath: string

beforeAll(async () => {
  store = await startStore()
  handle = { redis: store.admin, keys: buildStoreKeys(store.secrets.prefix) }
})
afterAll(() => store.stop())
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'audit-'))
  spoolPath = join(directory, 'spool.json')
  await store.admin.flushall()
})
afterEach(() => rmSync(directory, { recursive: true }))

const writeToStore = (entries: readonly SpooledAuditEntry[]) =>
  applySettingEdit(store.admin, 1, 'audit', SETTING_WRITE_RPCS.audit.request.parse({ do: 'append', entries }))
const noMaster = () => Promise.reject(new Error('there is no master'))
const startRecorder = (write: (entries: readonly SpooledAuditEntry[]) => Promise<unknown> = writeToStore) =>
  new AuditRecorder({ self: '10.0.0.5', spoolPath, write, log })

async function drain(recorder: AuditRecorder): Promise<void> {
  do await recorder.poll()
  while (recorder.backlog > 0)
}

async function show(args: Record<string, string | true> = {}, auditBacklog = 0, hostname?: string) {
  const sources = {
    store: await store.reader(),
    audit: (from, isWanted) => readAuditLog(handle, from, isWanted),
    servers: async () => ({ servers: [{ server: '10.0.0.5', auditBacklog }] }) as never,
  } satisfies Partial<QueryDataSources>
  const request = { question: 'audit', hostname, args: { ...args, json: true as const } }
  const { body, warnings } = await executeQuery(request, sources as unknown as QueryDataSources, Date.now())
  return { ...JSON.parse(body), codes: warnings.map(({ code }) => code) }
}

/** Stores an entry as if it had arrived at `time`. */
const addAt = (key: string, time: number, id: string) =>
  store.admin.xadd(
    key,
    `${time}-0`,
    'e',
    JSON.stringify({ ...change, id, time, server: '10.0.0.5', count: 1 }),
  )
const listIds = async () => (await readAuditLog(handle, 0, () => true)).entries.map(({ id }) => id)

it('keeps entries on disk without a master, and stores each exactly once', async () => {
  const first = startRecorder(noMaster)
  first.record(change)
  await first.poll()
  // The master stores the entry, but its reply is lost.
  await startRecorder((entries) => writeToStore(entries).then(noMaster)).poll()
  const third = startRecorder()
  expect(third.backlog).toBe(1)
  third.record({ ...change, user: 'bob' })
  await drain(third)
  expect(await store.admin.xlen(handle.keys.audit('change'))).toBe(2)
  expect((await show()).audit).toMatchObject([{ user: 'bob' }, { user: 'alice', server: '10.0.0.5' }])
  expect(startRecorder().backlog).toBe(0)
})

it('shows a command without a result as unknown, and an unconfirmed plan not at all', async () => {
  const recorder = startRecorder()
  await recorder.begin(command)
  await (await recorder.begin({ ...command, action: 'plan' }))({ result: 'planned' })
  await (await recorder.begin({ ...command, action: 'other' }))({ result: 'failed', code: 'no-master' })
  await drain(recorder)
  expect((await show()).audit).toMatchObject([
    { action: 'other', result: 'failed', code: 'no-master' },
    { action: command.action, result: 'unknown', code: 'unfinished' },
  ])
})

it("explains why a node's hostname selects no entries", async () => {
  const recorder = startRecorder()
  recorder.record(change)
  await drain(recorder)
  expect((await show({}, 0, 'leaf01')).codes).toContain('audit-by-server')
  expect((await show({}, 0, '10.0.0.5')).codes).not.toContain('audit-by-server')
})

it('does not let denials displace changes, and says when it has dropped some', async () => {
  const recorder = startRecorder()
  recorder.record(change)
  await drain(recorder)
  const text = JSON.stringify({
    ...change,
    result: 'denied',
    id: 'flood',
    time: Date.now(),
    server: 'a',
    count: 1,
  })
  for (let sent = 0; sent <= MAX_AUDIT_ENTRIES.denial; sent += 100) {
    const toEntry = (_: unknown, i: number) =>
      ({ sender: '0'.repeat(16), sequence: sent + i + 1, category: 'denial', text }) as const
    await writeToStore(Array.from({ length: 100 }, toEntry))
  }
  expect(await store.admin.xlen(handle.keys.audit('denial'))).toBe(MAX_AUDIT_ENTRIES.denial)
  const { audit, codes } = await show()
  expect(audit).toContainEqual(expect.objectContaining(change))
  expect(codes).toContain('audit-full')
})

it('records the loss when the spool overflows or is corrupt', async () => {
  writeFileSync(spoolPath, '{"entr')
  const recorder = startRecorder()
  recorder.record(change)
  for (let i = 0; i < 2002; i++) recorder.record({ ...change, user: 'token', source: 'api' })
  await drain(recorder)
  await drain(recorder)
  expect((await show({ account: 'alice' })).audit).toHaveLength(1)
  expect((await show({ account: 'netq' })).audit).toMatchObject([{ code: 'entries-lost', count: 3 }])
  expect(readdirSync(directory).join()).toContain('spool.json.damaged-')
  expect(await show()).toMatchObject({ truncatedResult: true, codes: expect.arrayContaining(['audit-cut']) })
})

it('delivers entries while the spool cannot be written', async () => {
  const recorder = startRecorder()
  mkdirSync(spoolPath)
  recorder.record(change)
  await drain(recorder)
  expect((await show()).audit).toMatchObject([change])
})

it('shortens oversized text and replaces control characters, so that no entry blocks the spool', async () => {
  const text = `\u001b[2J\n${'"'.repeat(100_000)}`
  const args = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [i + text, text]))
  const recorder = startRecorder()
  recorder.record({
    ...change,
    user: text,
    runAs: text,
    address: text,
    action: text,
    code: text,
    arguments: args,
  })
  await drain(recorder)
  const [entry] = (await show()).audit
  expect(entry.user).toBe(`?[2J?${'"'.repeat(92)}...`)
  expect(entry.arguments.omittedArguments).toBe(80)
})

it('warns while a server has entries that the store lacks', async () => {
  expect((await show({}, 0)).codes).not.toContain('audit-incomplete')
  expect((await show({}, 1)).codes).toContain('audit-incomplete')
})

it('refuses writes of the anonymous Redis user, which agents use', async () => {
  const anonymous = await store.as()
  for (const call of [
    ['FCALL', 'netq_audit', 0, '0'.repeat(16), 1, 'change', 0, '{}'],
    ['FCALL', 'netq_audit_expire', 0, Date.now(), 'change'],
    ['FCALL', 'netq_audit_state', 0, 'syslog', ''],
    ['XADD', handle.keys.audit('change'), '*', 'e', '{}'],
    ['XRANGE', handle.keys.audit('change'), '-', '+'],
  ] as const)
    await expect(anonymous.call(call[0], ...call.slice(1))).rejects.toThrow('NOPERM')
})

it('keeps entries as long as the history, and deletes at most an hour of them at a time', async () => {
  const now = Date.now()
  const ages = { first: 32 * DAY_MS, second: 32 * DAY_MS - 2 * HOUR_MS, kept: 29 * DAY_MS }
  for (const [id, ageMs] of Object.entries(ages)) await addAt(handle.keys.audit('change'), now - ageMs, id)
  await expireAuditEntries(handle, now)
  expect(await listIds()).toEqual(['kept', 'second'])
  for (let i = 0; i < 2; i++) await expireAuditEntries(handle, now)
  expect(await listIds()).toEqual(['kept'])
  const { audit, codes } = await show({ 'text-time': '40d', 'text-endtime': 'now' })
  expect(audit).toMatchObject([{ id: 'kept' }])
  expect(codes).toContain('audit-expired')
})

const setLimit = (name, amount) => editLimit(createWriteContext(store.admin), { name, amount })

it('keeps entries for the longer of history-days and audit-days', async () => {
  const now = Date.now()
  // As an earlier release has left it.
  await store.admin.hset(handle.keys.limits, 'past-days', 90)
  await addAt(handle.keys.audit('change'), now - 80 * DAY_MS, 'old')
  const listAfter = async (name, amount) => {
    await setLimit(name, amount)
    await expireAuditEntries(handle, now)
    return listIds()
  }
  expect(await listAfter('past-days', 1)).toEqual(['old'])
  expect(await listAfter('past-days', 85)).toEqual(['old'])
  expect(await listAfter('audit-days', 1)).toEqual(['old'])
  expect(await listAfter('past-days', 70)).toEqual([])
})

it('the default of audit-days is 30, also with a shorter history', async () => {
  await setLimit('past-days', 7)
  await setLimit('audit-days', 365)
  await setLimit('audit-days', undefined)
  expect((await readLimitsWithAuditDays(handle))['audit-days']).toBe('30')
})

it.each([
  ['a shorter history', { limits: ['past-days', 1] }, '90'],
  ['a lower minimum', { limits: ['audit-days', 1] }, '90'],
  ['a higher minimum', { limits: ['past-days', 1, 'audit-days', 365] }, '365'],
])('does not shorten the retention by restoring %s', async (_, hashes, days) => {
  const step = (name: string) => store.admin.call('FCALL', 'netq_restore', 0, name, 'id', 'backup')
  await setLimit('past-days', 90)
  await step('begin')
  for (const [key, fields] of Object.entries({ ...hashes, cluster: ['mode', 'replace-settings'] }))
    await store.admin.hset(`${handle.keys.staged}c:${key}`, ...fields)
  await step('ready')
  await step('swap')
  expect(await store.admin.hget(handle.keys.limits, 'past-days')).not.toBe('90')
  expect((await readLimitsWithAuditDays(handle))['audit-days']).toBe(days)
})

it.each(['data', 'settings'])(
  'a restore of %s keeps audit-days, and adopts the other limits',
  async (mode) => {
    const step = (name: string) => store.admin.call('FCALL', 'netq_restore', 0, name, 'id', 'backup')
    await setLimit('audit-days', 365)
    await step('begin')
    await store.admin.hset(`${handle.keys.staged}c:cluster`, 'mode', mode)
    await store.admin.hset(`${handle.keys.staged}c:limits`, 'rows', 7, 'audit-days', 1)
    await step('ready')
    await step('swap')
    expect(await store.admin.hgetall(handle.keys.limits)).toEqual({ rows: '7', 'audit-days': '365' })
  },
)

it('names every object of a large file, in few entries', async () => {
  const names = Array.from({ length: 20_000 }, (_, i) => `leaf${i}.example.net`)
  const changes = [
    ...names.map((name) => ({ action: 'add', section: 'labels', name, fields: [] })),
    { action: 'delete', section: 'channels', name: 'https://a.example/sesame', fields: [] },
  ]
  const recorder = startRecorder()
  await recorder.recordLists(change, describeAppliedChanges(changes))
  await drain(recorder)
  const { audit, codes } = await show()
  const [deletion, ...additions] = audit.map((entry) => entry.arguments)
  expect(deletion).toEqual({ action: 'delete', section: 'channels', names: '(hidden)' })
  expect(additions.reverse().flatMap((one) => one.names.split(','))).toEqual(names)
  expect(codes).not.toContain('audit-cut')
})

it("merges the log of another cluster's backup with the existing one, and keeps the syslog server", async () => {
  const { keys } = handle
  const step = (name: string) => store.admin.call('FCALL', 'netq_restore', 0, name, 'id', 'backup')
  await addAt(keys.audit('change'), 2000, 'existing-early')
  await addAt(keys.audit('change'), 4000, 'existing-late')
  // The second restore must not add the entries again.
  for (let i = 0; i < 2; i++) {
    await step('begin')
    await addAt(`${keys.staged}c:audit:change`, 1000, 'backup-early')
    await addAt(`${keys.staged}c:audit:change`, 3000, 'backup-late')
    await store.admin.hset(`${keys.staged}c:audit-state`, 'syslog', '{}')
    await step('ready')
    await step('swap')
    expect(await listIds()).toEqual(['existing-late', 'backup-late', 'existing-early', 'backup-early'])
    expect(await store.admin.xlen(keys.audit('change'))).toBe(4)
    expect(await store.admin.hget(keys.auditState, 'syslog')).toBeNull()
  }
})
