import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { replaceBlueprint } from '../../../../src/admin/settings/blueprint/section.ts'
import { exportDocument, formatDocument } from '../../../../src/admin/settings/document.ts'
import { editSection } from '../../../../src/admin/settings/framework/edit-loop.ts'
import { replaceIntent } from '../../../../src/admin/settings/intent/section.ts'
import { planConfiguration } from '../../../../src/admin/settings/plan.ts'
import { listGuards, readStoredConfiguration } from '../../../../src/admin/settings/stored-configuration.ts'
import { MAX_SUPPRESSIONS } from '../../../../src/settings/acceptances/suppression.ts'
import { readBlueprint, readIntent } from '../../../../src/store/settings/read.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { createConfigurationApi } from '../../../support/configuration-api.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

const SECTIONS = ['suppressions', 'validations', 'blueprint']
const COMMANDS = [
  'add validation peering type bgp every 90s exclude 1 hostnames leaf01,spine*',
  'add validation sizes type mtu every 1d include 0',
  'add trace name web 10.0.0.9 from leaf01 vrf red protocol tcp port 443 source-port 99 size 1400 bidir interval 5m',
  'add trace name bridged 00:02:00:00:00:01 vlan 13 from 10.0.0.1 interval 1h',
  'add trace name named spine01 from leaf01 interval 1h',
]
const CABLES = [
  ['aa:bb:cc:dd:ee:ff', 'eth0', 'leaf03', 'swp4'],
  ['leaf01', 'swp51', 'spine01', 'swp1'],
  ['leaf01', 'xe-0/0/1:2', 'server01', '00:02:00:00:00:01'],
  ['leaf02', 'swp1', 'server02', 'to leaf 2', 'match_type=portdescr,match_hostname=fqdn'],
  ['leaf03', 'swp5', 'aa:bb:cc:dd:ee:01', 'uplink "a" to=leaf03', 'match_type=portdescr'],
] as const

let store: ThresholdStore

beforeAll(async () => {
  store = await startThresholdStore()
})
afterAll(() => store.stop())

const clear = () =>
  store.handle.redis.del(
    ['acceptances', 'validations', 'intent', 'checks', 'labels'].map((key) => store.handle.keys.control(key)),
  )
const readStored = () => readStoredConfiguration(store.handle)
const exportNow = async () => exportDocument(await readStored())

beforeEach(async () => {
  await clear()
  for (const command of COMMANDS) expect(await store.netq(command), command).toMatchObject({ status: 0 })
  await editSection(store.deps, (context) => replaceBlueprint(context, CABLES))
  await apply('suppressions: {spare: {check: mlag, include: "0,2-3", hostname: role=leaf, about: swp3*}}')
})

async function apply(text: string, prune = false) {
  const inputs = {
    stored: await readStored(),
    agentHosts: [],
    by: 'bob',
    now: Date.now(),
    isAdministrator: true,
  }
  const { result, records } = await planConfiguration({ file: 'f.yml', text, prune }, inputs)
  const guarded = { records, guards: listGuards(inputs.stored) }
  expect(await applySettingEdit(store.handle.redis, 1, 'configuration', guarded)).toMatchObject({
    outcome: 'OK',
  })
  return result
}

const listRecords = (hash: Record<string, string>) =>
  Object.keys(hash)
    .sort()
    .map((name) => ({ ...JSON.parse(hash[name]), created: 0, by: '' }))

test('exports what the commands have stored', async () => {
  expect(await exportNow()).toMatchObject({
    suppressions: { spare: { check: 'clag', include: '0,2-3', hostname: 'role=leaf', about: 'swp3*' } },
    validations: {
      peering: { check: 'bgp', every: '1m30s', exclude: '1', hostnames: ['leaf01', 'spine*'] },
      web: { every: '5m', trace: { to: '10.0.0.9', from: 'leaf01', vrf: 'red', port: 443, bidir: true } },
    },
    blueprint: {
      'leaf01:swp51': 'spine01:swp1',
      'leaf02:swp1': 'server02:to leaf 2 match_type=portdescr,match_hostname=fqdn',
    },
  })
})

test('an export changes nothing, and gives an empty cluster the records that the commands store', async () => {
  await store.netq('add suppression timed check bgp for 2h')
  const before = await readStored()
  const text = await formatDocument(await exportNow())
  expect((await apply(text, true)).changes).toEqual([])
  expect(await readStored()).toEqual(before)

  await clear()
  await apply(text)
  const after = await readStored()
  expect(listRecords(after.validations)).toEqual(listRecords(before.validations))
  const listTraces = ({ intent }) => Object.values(intent).map((text) => JSON.parse(text).trace.args)
  expect(new Set(listTraces(after))).toEqual(new Set(listTraces(before)))
  const [spare, timed] = listRecords(before.acceptances)
  expect(listRecords(after.acceptances)).toEqual([
    spare,
    { ...timed, until: timed.until - (timed.until % 1000) },
  ])
  expect(await readBlueprint(store.handle)).toEqual(CABLES)
})

test('a file that does not name a section leaves it alone, also with prune', async () => {
  const { labels: _, ...before } = await readStored()
  expect((await apply('labels: {leaf01: {role: leaf}}', true)).changes).toHaveLength(1)
  expect(await readStored()).toMatchObject(before)
})

test.each(SECTIONS)('only prune empties %s, and it leaves the others and the custom checks', async (key) => {
  const { redis, keys } = store.handle
  await redis.hset(keys.checks, 'own 10.0.0.5', '[]')
  const before = await exportNow()
  expect((await apply(`${key}: {}`)).changes).toEqual([])
  await apply(`${key}: {}`, true)
  expect(await exportNow()).toEqual({ ...before, [key]: {} })
  expect(await redis.hget(keys.checks, 'own 10.0.0.5')).toBe('[]')
  expect((await readBlueprint(store.handle)) === undefined).toBe(key === 'blueprint')
})

test('another spelling of a stored object is no change, so a suppression keeps its start', async () => {
  const { changes } = await apply(`
suppressions:
  spare: {check: MLAG, include: "0, 2-3", hostname: role=leaf, about: swp3*}
validations:
  peering: {check: bgp, every: 90 seconds, exclude: 1, hostnames: "leaf01, spine*"}
blueprint:
  spine01:swp1: Leaf01:swp51
`)
  expect(changes).toEqual([])
})

test('a suppression that has ended gives way when its place is needed', async () => {
  const ended = Array.from(
    { length: MAX_SUPPRESSIONS - 1 },
    (_, n) => `  old${n}: {check: bgp, until: 2020-01-01T00:00:00Z}`,
  )
  await apply(['suppressions:', ...ended].join('\n'))
  const { changes } = await apply('suppressions: {new: {check: mtu}}')
  expect(changes.map(({ action }) => action).sort()).toEqual(['add', 'delete'])
  expect((await exportNow()).suppressions).toMatchObject({ new: { check: 'mtu' }, spare: { check: 'clag' } })
})

test('a suppression that has ended is stored with a warning', async () => {
  const { warnings } = await apply('suppressions: {old: {check: bgp, until: 2020-01-01T01:00:00+01:00}}')
  expect(warnings).toEqual([
    'Warning: suppressions old: it ended at 2020-01-01T00:00:00Z, and has no effect.',
  ])
})

describe('a scheduled trace', () => {
  const TRACES = ['trace/bridged', 'trace/named', 'trace/web']
  const listRules = async () => (await readIntent(store.handle)).map(({ name }) => name)
  const listValidations = async () =>
    JSON.parse((await store.netq('config ts show validation json')).out).validations
  const upload = (...names) =>
    editSection(store.deps, (context) =>
      replaceIntent(
        context,
        names.map((name) => ({ name, kind: 'reach', sources: ['a'], targets: ['b'] })),
      ),
    )

  test('is stored only as a rule, and listed as it was typed', async () => {
    expect(await listRules()).toEqual(TRACES)
    expect(Object.keys((await readStored()).validations).sort()).toEqual(['peering', 'sizes'])
    const asked = '00:02:00:00:00:01 vlan 13 from 10.0.0.1'
    expect(await listValidations()).toContainEqual(
      expect.objectContaining({ name: 'bridged', check: 'trace', every: 3600, asked }),
    )
  })

  test('outlasts the intent file, and leaves a rule of its name alone', async () => {
    await upload('web')
    await upload()
    await apply('intent: {other: {from: a, reach: b}}')
    await apply('intent: {web: {from: a, reach: b}}', true)
    expect(await listRules()).toEqual(['web', ...TRACES])
    expect((await exportNow()).intent).toEqual({ web: { from: 'a', reach: 'b' } })
    expect(await store.netq('del trace web')).toMatchObject({ status: 0 })
    expect((await store.netq('del trace web')).err).toContain('no user-defined validation named web')
    expect(await listRules()).toEqual(['web', 'trace/bridged', 'trace/named'])
  })

  test.each([
    ['add trace name web 10.0.0.1 from leaf01 interval 5m', 'already'],
    ['add trace name peering 10.0.0.1 from leaf01 interval 5m', 'already'],
    ['add validation web type bgp every 5m', 'already'],
    ['add trace name x 0002.0000.0001 vlan 13 from leaf01 port 80 interval 5m', 'takes no protocol'],
    ['add trace name x 10.0.0.1 from leaf01 protocol icmp port 80 interval 5m', 'ICMP has no ports'],
  ])('%s is refused', async (command, message) => {
    const before = await readStored()
    expect((await store.netq(command)).err).toContain(message)
    expect(await readStored()).toEqual(before)
  })

  test('and a check can take the name of each other in a file', async () => {
    await apply('validations: {web: {check: bgp, every: 5m}, sizes: {every: 5m, trace: {to: a, from: b}}}')
    expect(await listRules()).toEqual(['trace/bridged', 'trace/named', 'trace/sizes'])
    expect(Object.keys((await readStored()).validations).sort()).toEqual(['peering', 'web'])
  })

  test('counts toward the limit of validations', async () => {
    const checks = Array.from({ length: 95 }, (_, i) => `v${i}: {check: bgp, every: 5m}`)
    await apply(`validations: {${checks.join(', ')}}`)
    for (const command of ['add trace name x a from b interval 5m', 'add validation x type bgp every 5m'])
      expect((await store.netq(command)).err).toContain('100')
  })
})

const TOO_MANY = Array.from({ length: 100 }, (_, i) => `s${i}: {check: bgp}`).join(', ')
const TOO_LARGE = Array.from({ length: 4000 }, (_, i) => `"a:${i}": "b:${'p'.repeat(245)}${i}"`).join(', ')

test.each([
  ['Unknown check cows', 'suppressions: {a: {check: cows}}'],
  ['Give the end instead', 'suppressions: {a: {check: bgp, for: 2h}}'],
  ['`until` must be a date and time', 'suppressions: {a: {check: bgp, until: 2h}}'],
  ['`include` must be a list of test numbers', 'suppressions: {a: {check: bgp, include: all}}'],
  ['suppressions a: /(/', 'suppressions: {a: {check: bgp, about: /(/}}'],
  ['suppressions a: ', 'suppressions: {a: {check: bgp, hostname: "role=leaf+"}}'],
  ['there can be at most 100', `suppressions: {${TOO_MANY}}`],
  ['at least one minute', 'validations: {a: {check: bgp, every: 10s}}'],
  ['`every` must be a duration', 'validations: {a: {check: bgp, every: 300}}'],
  ['give either `check`', 'validations: {a: {every: 5m}}'],
  ['give either `check`', 'validations: {a: {check: bgp, every: 5m, trace: {to: a, from: b}}}'],
  ['not both', 'validations: {a: {check: bgp, every: 5m, include: 0, exclude: 1}}'],
  ['a trace needs `to` and `from`', 'validations: {a: {every: 5m, trace: {to: a}}}'],
  ['a trace takes no', 'validations: {a: {every: 5m, include: 0, trace: {to: a, from: b}}}'],
  ['with a `vlan`', 'validations: {a: {every: 5m, trace: {to: "00:02:00:00:00:01", from: b}}}'],
  ['`port` must be', 'validations: {a: {every: 5m, trace: {to: a, from: b, port: 70000}}}'],
  ['the name must be a node and its port', 'blueprint: {leaf09: "spine01:swp9"}'],
  ['the other end must be a node and its port', 'blueprint: {"leaf09:swp1": spine01}'],
  ['a cable must be written as', 'blueprint: {"leaf09:swp1": {peer: spine01}}'],
  ['linked to itself', 'blueprint: {"a:p": "A:p"}'],
  ['`match=ifname` is not an LLDP option', 'blueprint: {"a:p": "b:p match=ifname"}'],
  ['spine01:swp1 is also an end of the cable leaf01:swp51', 'blueprint: {"leaf09:swp1": "spine01:swp1"}'],
  ['exceeds the limit', `blueprint: {${TOO_LARGE}}`],
])('refuses a file with: %s', async (problem, text) => {
  await expect(apply(text)).rejects.toThrow(problem)
})

describe('an API token with the scope configure', () => {
  let send: (request?: object) => Promise<Record<string, unknown>>

  beforeAll(async () => {
    const api = await createConfigurationApi(store)
    const token = (await store.netq('add api-token ci scope configure')).out.trim()
    send = async (request) =>
      (await api.post('/v1/configuration/by-token', { token, address: '::1', request })).json()
  })

  test('does not get these sections in an export', async () => {
    const document = await send()
    expect(document).toHaveProperty('thresholds')
    for (const key of SECTIONS) expect(document).not.toHaveProperty(key)
  })

  test("can apply an administrator's export while they stay as they are", async () => {
    const text = await formatDocument({ ...(await exportNow()), labels: { leaf01: { role: 'leaf' } } })
    expect(await send({ text, prune: true })).toMatchObject({ changes: [{ section: 'labels' }] })
  })

  test.each([
    { text: 'labels: {a: {b: c}}\nsuppressions: {all: {check: bgp}}' },
    { text: 'validations: {bgp: {check: ntp, every: 1w}}' },
    { text: 'blueprint: {}', prune: true, dryRun: true },
    { do: 'set', what: 'blueprint', name: 'a:p', value: 'b:p' },
    { do: 'delete', what: 'suppressions', name: 'unknown' },
  ])('is refused %j, and learns no name', async (request) => {
    const before = await readStored()
    const { code, detail } = await send(request)
    expect(code).toBe('mistakes')
    expect(detail).toContain('an API token cannot change this section')
    expect(detail).not.toMatch(/leaf01|spare|exist/)
    expect(await readStored()).toEqual(before)
  })
})
