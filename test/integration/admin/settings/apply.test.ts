import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fastify } from 'fastify'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { AuditRecorder } from '../../../../src/access/audit/recorder.ts'
import { registerConfigurationRoutes } from '../../../../src/admin/settings/apply.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { configurationCommands } from '../../../../src/cli/settings/configuration-commands.ts'
import { NotifierStore } from '../../../../src/notifier/store/notifier-store.ts'
import { readNotifierSettings } from '../../../../src/notifier/store/settings-sync.ts'
import { formatAuditAction } from '../../../../src/protocol/access/audit-events.ts'
import {
  applyConfigurationRoute,
  configurationByTokenRoute,
} from '../../../../src/settings/framework/routes.ts'
import { readAuditLog } from '../../../../src/store/read/audit-log.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

let store: ThresholdStore
const server = fastify()

beforeAll(async () => {
  store = await startThresholdStore()
  const { redis, keys } = store.handle
  await redis.hset(keys.cluster, 'id', 'test')
  const log = createLog('test', 'error')
  const audit = new AuditRecorder({
    self: '10.0.0.5',
    spoolPath: join(store.paths.root, 'spool.json'),
    write: (entries) => applySettingEdit(redis, 1, 'audit', { do: 'append', entries }),
    log,
  })
  registerConfigurationRoutes(server, { ...store.deps, audit, log })
})
afterAll(() => store.stop())

async function listChanges(user: string): Promise<string[]> {
  const { entries } = await readAuditLog(store.handle, 0, (entry) => entry.user === user)
  return entries
    .filter(({ action }) => action === 'netq apply change')
    .map((entry) => `${formatAuditAction(entry)}: ${entry.result}`)
}

test("audits a token's changes, also unconfirmed ones, but not those of a dry run", async () => {
  const token = (await store.netq('add api-token ci scope configure')).out.trim()
  const send = (request: object) =>
    server.inject({
      method: 'POST',
      url: configurationByTokenRoute.path,
      body: { token, address: '::1', request },
    })
  const text = 'labels: {a: {b: c}, d: {e: f}}'
  await send({ text, dryRun: true })
  expect(await listChanges('ci')).toEqual([])
  await send({ text })
  const { peers } = store.deps
  const write = peers.writeSetting
  vi.spyOn(peers, 'writeSetting').mockImplementationOnce(async (...args) => {
    await write(...args)
    throw new Error('a fake loss of the confirmation')
  })
  await send({ do: 'delete', what: 'labels', name: 'a' })
  await expect
    .poll(() => listChanges('ci'), { timeout: 60_000 })
    .toEqual([
      'netq apply change action=delete section=labels names=a: unknown',
      'netq apply change action=add section=labels names=a,d: succeeded',
    ])
})

test('a changed threshold keeps its silence, and a deleted one ends it beside another change', async () => {
  const apply = async (request: object) => {
    const body = { ...request, json: true }
    const response = await server.inject({ method: 'POST', url: applyConfigurationRoute.path, body })
    expect(response.statusCode, response.body).toBe(200)
  }
  const readSettings = () => readNotifierSettings(new NotifierStore(store.handle))
  await store.netq('add tca event_id TCA_CPU_UTILIZATION_UPPER tca_name cpu threshold 90 suppress_until 60')
  await apply({ text: 'thresholds: {cpu: {event: TCA_CPU_UTILIZATION_UPPER, threshold: 80}}' })
  expect((await readSettings()).silences).toMatchObject([{ rule: { rule: 'cpu' } }])
  await apply({ text: 'thresholds: {}\nnotifier: {log_level: debug}', prune: true })
  expect(await readSettings()).toMatchObject({ silences: [], logLevel: 'debug' })
})

test('names the file to which a link leads', async () => {
  const directory = join(store.paths.root, 'files')
  mkdirSync(directory)
  writeFileSync(join(directory, 'private'), 'sesame\n')
  symlinkSync('private', join(directory, 'harmless'))
  const file = join(directory, 'f.yml')
  writeFileSync(file, `credentials: {a: {type: snmp-v2c, community: '\${file:harmless}'}}`)
  const body = configurationCommands['apply <file> [dry-run] [prune]'].body({ file, 'dry-run': true })
  const response = await server.inject({
    method: 'POST',
    url: applyConfigurationRoute.path,
    body: { ...body, json: true },
  })
  expect(response.json().sources).toEqual([
    { kind: 'file', name: join(directory, 'private'), objects: ['credentials a'] },
  ])
  expect(response.body).not.toContain('sesame')
})
