import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { configurationEditSchema } from '../../../src/contracts/protocol/configuration-edit.ts'
import { formatApplyResult } from '../../../src/contracts/settings/configuration.ts'
import {
  buildJsonSchema,
  exportDocument,
  formatDocument,
} from '../../../src/server/configuration/document.ts'
import { planConfiguration } from '../../../src/server/configuration/plan.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { StoreHandle } from '../../../src/store/client/local-connection.ts'
import { readStoredConfiguration } from '../../../src/store/settings/configuration.ts'
import { readAgentHosts, readCredentials, readDevices } from '../../../src/store/settings/devices.ts'
import { readIntent, readThresholdRules } from '../../../src/store/settings/read.ts'
import { applySettingEdit } from '../../../src/store/settings/write.ts'
import { startStore } from '../../support/redis.ts'
import { SAMPLE_CONFIGURATION, SAMPLE_SECRETS, toReference } from '../../support/sample-configuration.ts'

let redis: Awaited<ReturnType<typeof startStore>>
let handle: StoreHandle

beforeAll(async () => {
  redis = await startStore()
  handle = { redis: redis.admin, keys: buildStoreKeys(redis.secrets.prefix) }
})
afterAll(() => redis.stop())

const secrets = Object.entries(SAMPLE_SECRETS).map(([name, value]) => [toReference(name), value])
const KEEP = `'${toReference('UNSET')}'`

async function plan(request, isAdministrator = true) {
  const [stored, hosts] = [await readStoredConfiguration(handle), await readAgentHosts(handle)]
  const inputs = { stored, agentHosts: [...hosts], by: 'root', now: Date.now(), isAdministrator }
  return planConfiguration({ file: 'f.yml', ...request }, inputs)
}

const commit = async ({ edit }) =>
  (await applySettingEdit(handle.redis, 1, 'configuration', configurationEditSchema.parse(edit))).outcome

async function apply(text, options = {}) {
  const planned = await plan({ text, ...options })
  expect(await commit(planned)).toBe('OK')
  return formatApplyResult(planned.result)
}

const exportNow = async () => exportDocument(await readStoredConfiguration(handle))
let firstOutput = ''

beforeEach(async () => {
  await handle.redis.flushall()
  firstOutput = await apply(SAMPLE_CONFIGURATION, { secrets })
})

it('stores every kind of object as its own commands do, and shows no secret', async () => {
  expect(firstOutput).toContain('~ settings flap-hold: 2d -> 1h\n+ limits history-days: 60\n')
  expect(firstOutput).toContain('+ credentials lab\n    type: snmp-v2c\n    community: (hidden)\n')
  expect(firstOutput + JSON.stringify(await exportNow())).not.toContain('sesame')
  expect((await readCredentials(handle))[0].login.auth).toEqual({
    protocol: 'sha256',
    passphrase: 'sesame-auth',
  })
  expect(await readDevices(handle)).toMatchObject([
    { name: 'sw1', driver: 'snmp', port: 16101 },
    { driver: 'eos' },
  ])
  expect(await handle.redis.hkeys(handle.keys.owners)).toEqual(['sw1', 'sw2'])
  expect(await readIntent(handle)).toMatchObject([
    { protocol: 'tcp', ports: ['5432'], since: expect.any(Number) },
  ])
  expect(await readThresholdRules(handle)).toContainEqual(
    expect.objectContaining({ name: 'busy', durationMs: 90_000 }),
  )
  expect(await handle.redis.hkeys(handle.keys.cursors)).toEqual(expect.arrayContaining(['hook', 'mail']))
  expect(await exportNow()).toMatchObject({ labels: { leaf01: { rack: '07' } } })
})

it('changes nothing the second time, with or without the secrets, nor does its own export', async () => {
  const before = await readStoredConfiguration(handle)
  expect(await apply(SAMPLE_CONFIGURATION, { secrets })).toBe('Nothing to change.\n')
  for (const [text, prune] of [[SAMPLE_CONFIGURATION], [await formatDocument(await exportNow()), true]])
    expect(await apply(text, { prune })).toMatch(/^The stored secrets stay .*\nNothing to change/)
  expect(await readStoredConfiguration(handle)).toEqual(before)
})

it('exports what another validator accepts by the published schema, and a YAML 1.1 reader reads alike', async () => {
  const validate = new Ajv2020({ strict: false }).compile(buildJsonSchema())
  const document = await exportNow()
  expect(parse(await formatDocument(document), { version: '1.1' })).toEqual(document)
  expect([validate(document), validate.errors]).toEqual([true, null])
  expect(validate({ devices: { sw1: { adress: 'x' } } })).toBe(false)
})

it('deletes only with prune, only in the sections of the file, and never in a dry run', async () => {
  const text = 'devices: {}\ncredentials: {}\nfilters: []\nsettings: {}\n'
  expect(await apply(text)).toBe('Nothing to change.\n')
  expect(await apply(text, { prune: true, dryRun: true })).toMatch(/- devices sw1\n.*Dry run: 7 changes/s)
  expect(await apply(text, { prune: true })).toContain('Applied 7 changes')
  expect(await apply(text, { prune: true })).toBe('Nothing to change.\n')
  expect([await readDevices(handle), await handle.redis.hkeys(handle.keys.owners)]).toEqual([[], []])
  expect(await exportNow()).toMatchObject({ labels: { leaf01: {} }, filters: [{ name: 'default' }] })
})

it('keeps the order of filters, and the default one last', async () => {
  const listNames = async () => (await exportNow()).filters.map(({ name }) => name)
  expect(await listNames()).toEqual(['20', '10', 'default'])
  const [a, b] = (await exportNow()).filters
  expect(await apply(JSON.stringify({ filters: [b, { name: 'new' }, a] }))).toContain('position: 2 -> 1')
  expect(await listNames()).toEqual(['10', 'new', '20', 'default'])
})

it('moves no filter past an unlisted one to make room for a new one', async () => {
  const filters = [{ name: 'new' }, (await exportNow()).filters[0]]
  expect(await apply(JSON.stringify({ filters }))).toContain('The filter default stays')
  expect((await exportNow()).filters.map(({ name }) => name)).toEqual(['new', '20', '10', 'default'])
})

it('resets a default threshold that is deleted', async () => {
  const name = 'TCA_DISK_READ_ONLY_DEFAULT'
  const read = async () => (await readThresholdRules(handle)).find((rule) => rule.name === name)
  await apply(`thresholds: {${name}: {event: TCA_DISK_READ_ONLY, active: no}}`)
  expect(await read()).toMatchObject({ isActive: false })
  await apply(undefined, { do: 'delete', what: 'thresholds', name })
  expect(await read()).toMatchObject({ isActive: true, isDefault: true })
})

it.each([
  ['an edit', () => apply('limits: {hosts: 9}')],
  ['a changed value', () => apply('settings: {flap-hold: 6h}')],
  ['an agent that takes the name', () => handle.redis.sadd(handle.keys.hosts, 'sw3')],
])('writes nothing after %s since the plan', async (_, interfere) => {
  const planned = await plan({
    text: 'labels: {a: {b: c}}\ndevices: {sw3: {address: 127.0.0.3, credential: lab}}',
  })
  await interfere()
  const before = await readStoredConfiguration(handle)
  expect(await commit(planned)).toBe('TAKEN')
  expect(await readStoredConfiguration(handle)).toEqual(before)
})

it.each([
  ['', 'f.yml: it has no section'],
  ['version: 2\nlabels: {}', 'line 1: this release reads only'],
  ['label: {}', 'line 1: unknown key `label`'],
  ['devices:\n', 'line 1: devices: expected a mapping'],
  ['settings: {read-access: open}', 'settings read-access: unknown name (valid names: probes'],
  ['labels:\n  a: {b: c}\n  d: {Role: x}', 'line 3: labels d: a key must be'],
  ['labels: {__proto__: {a: b}}', 'no valid name'],
  ['labels:\n  leaf01:\n', 'line 2: labels leaf01: expected labels'],
  [`labels: {a: {b: ${KEEP}}}`, 'only a secret can be a reference'],
  ['intent:\n  a:\n    from: x\n    reach: 10.0.0.1/8', 'line 4: intent a: `10.0.0.1/8` is ambiguous'],
  [`credentials: {new: {type: snmp-v2c, community: ${KEEP}}}`, 'is not set, and no such secret is stored'],
  ['credentials: {lab: {type: password, user: a, password: b}}', 'devices sw1: '],
  ['credentials: {a: }', 'credentials a: '],
  ['devices: {a: {address: 127.0.0.1, port: 16101, credential: lab}}', 'sw1 has the same address'],
  ['devices: {a: {address: 127.0.0.1, credential: public}}', 'no valid credential has that name'],
  ['channels: [{name: m, type: email, server: a b, from: a@b.c, to: [a@b.c]}]', 'channels m: no mail'],
  ['channels: [null]', 'channels: '],
  ['filters: [{name: a}, {name: a}]', 'used twice'],
  ['filters: [{name: a, output: nobody}]', 'unknown integration nobody'],
  ['thresholds: {a: {event: TCA_CPU_UTILIZATION_UPPER, threshold: 101}}', 'must be below'],
])('refuses %j', async (text, problem) => {
  await expect(plan({ text })).rejects.toThrow(problem)
})

it.each([
  ['credentials', 'lab', 'devices sw1: it uses the credential lab'],
  ['channels', 'hook', 'filters 10: '],
  ['channels', 'mail', 'thresholds busy: '],
  ['labels', 'nobody', 'it does not exist'],
])('refuses to delete from %s the object %s', async (what, name, problem) => {
  await expect(plan({ do: 'delete', what, name })).rejects.toThrow(problem)
})

describe('a stored secret', () => {
  it.each([
    ['channels', 0, { url: 'http://127.0.0.2/' }],
    ['channels', 0, { proxy: 'http://127.0.0.2:3128' }],
    ['channels', 1, { server: '127.0.0.2' }],
    ['channels', 1, { security: 'none' }],
    ['credentials', 'core', { auth_protocol: 'md5' }],
    ['devices', 'sw1', { address: '127.0.0.2' }],
    ['devices', 'sw1', { credential: 'core' }],
    ['devices', 'sw2', { driver: 'junos' }],
  ])('is not sent on after %s %s gets %j', async (section, key, fields) => {
    const document = await exportNow()
    Object.assign(document[section][key], fields)
    await expect(plan({ text: JSON.stringify(document) })).rejects.toThrow(/secrets again|somewhere new/)
  })

  it('is not sent through a new proxy of all channels', async () => {
    await expect(plan({ text: 'notifier: {proxy: "http://127.0.0.2:3128"}' })).rejects.toThrow(
      'channels hook: ',
    )
  })

  it('goes to a new device for an administrator, but not for a token', async () => {
    const text = 'devices: {sw3: {address: 127.0.0.3, credential: lab}}'
    await expect(plan({ text }, false)).rejects.toThrow('somewhere new')
    expect((await plan({ text })).result.changes).toHaveLength(1)
  })

  it('is not restored for a device that was added under a dummy', async () => {
    const dummy = 'credentials: {lab: {type: snmp-v2c, community: dummy}}\n'
    expect(await apply(dummy)).toContain('These devices get a changed credential: sw1.')
    await commit(await plan({ text: `${dummy}devices: {x: {address: 127.0.0.3, credential: lab}}` }, false))
    await expect(plan({ text: SAMPLE_CONFIGURATION, secrets })).rejects.toThrow('devices x: it would get')
  })

  it('stays through a harmless edit, and moves when it is given again', async () => {
    expect(await apply(SAMPLE_CONFIGURATION.replace('noc@', 'ops@'))).toContain('Applied 1 change')
    const moved = SAMPLE_CONFIGURATION.replaceAll('127.0.0.1', '127.0.0.2')
    expect(await apply(moved, { secrets })).toContain('Applied 3 changes')
  })
})
