/** Every setting is written through a replica and outlasts the master, so its other tests need one server. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { SETTING_NAMES } from '../../../src/settings/index.ts'
import { SCALAR_SETTINGS } from '../../../src/settings/scalar-settings.ts'
import { SETTING_HASHES } from '../../../src/settings/setting-hashes.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { generateAgeKey } from '../../support/age.ts'
import { TestCluster } from '../../support/cluster.ts'
import { FakeOidcProvider } from '../../support/fake-oidc-provider.ts'
import { until } from '../../support/until.ts'

const INPUT_FILES = {
  'intent.yml': 'rules:\n  internet:\n    from: role=leaf\n    reach: 0.0.0.0/0\n',
  'plan.dot': 'graph {\n  "leaf01":"swp51" -- "spine01":"swp1"\n}\n',
  'profile.yml':
    'profiles:\n  acme:\n    match: [1.3.6.1.4.1.32473]\n    cpu: [{percent: 1.3.6.1.4.1.32473.3.1.0}]\n',
  'credential.yml': `credentials: {lab: {type: snmp-v2c, community: '\${file:community}'}}\n`,
  community: 'sesame\n',
  'faulty.yml':
    'labels: {leaf03: {role: leaf}}\nthresholds: {busy: {event: TCA_CPU_UTILIZATION_UPPER, threshold: ninety}}\n',
  'hosts.json': JSON.stringify({
    _meta: { hostvars: { leaf02: { site: 'ams' } } },
    all: { hosts: ['leaf02'] },
  }),
}

/** A case without `write` is a file on the replica. `<folder>` has the input files. */
type Case = [directory: string, write: string | undefined, read: string, expected: RegExp]

const CASES: Case[] = [
  ['read-access', 'set read-access token', 'show read-access', /is token:/],
  ['probes', 'set probes on', 'config ts show probes json', /"probes": ?"on"/],
  ['flow-learning', 'set flow-learning on', 'export', /^ +flow-learning: "?on/m],
  ['passive-loss', 'set passive-loss off', 'export', /^ +passive-loss: "?off/m],
  ['enrollment', 'set enrollment approve', 'show enrollment', /\(approve\)/],
  ['enrollment', 'add enrollment-token rack7', 'show enrollment', /rack7/],
  [
    'enrollment',
    'accept agent vm4 fingerprint ABCD-EF01-2345-6789 yes',
    'show enrollment',
    /^vm4 +ABCD-EF01-2345-6789$/m,
  ],
  ['limits', 'set limit rows 50', 'show limits', /^rows +50 /m],
  ['limits', 'add retention route 9d', 'show limits', /^history-days +9 +route /m],
  ['labels', 'add label leaf01 rack=r2', 'export', /leaf01:\s+\{? ?rack: r2/],
  ['labels', 'import labels <folder>/hosts.json', 'export', /leaf02:\s+\{? ?site: ams/],
  ['intent', 'add intent <folder>/intent.yml', 'show intent', /reach: 0\.0\.0\.0\/0/],
  ['devices', 'add credential campus snmp-v2c community sesame', 'show credentials', /^campus /m],
  ['devices', 'add device 127.0.0.1 credential campus name sw1 port 9 force', 'show devices', /^sw1 /m],
  ['devices', 'apply <folder>/profile.yml', 'export', /^profiles:\s+acme:/m],
  ['devices', 'apply <folder>/credential.yml', 'show credentials', /^lab /m],
  ['notifier', 'add channel slack ops webhook http://127.0.0.1:9/', 'show channels', /^ops +slack /m],
  ['notifier', 'silence leaf09 for 1h', 'show silences', /hostname: leaf09/],
  ['api-tokens', 'add api-token dashboard', 'show api-token', /^dashboard /m],
  ['backup-recipients', 'add backup-recipient vault key <recipient>', 'show backup-recipient', /^vault /m],
  ['snapshots', 'add snapshot before', 'show snapshot', /^before /m],
  ['changes', 'change begin recabling', 'change list', /^recabling /m],
  [
    'acceptances',
    'add suppression spare check interfaces about swp3* for 1d',
    'show suppression',
    /^spare /m,
  ],
  ['validations', 'add validation peering type bgp every 5m', 'config ts show validation', /^peering +bgp /m],
  ['sites', 'add site london local', 'show site', /^london /m],
  ['thresholds', 'add tca event_id TCA_SENSOR_STATE tca_name psu', 'show tca', /^psu /m],
  ['blueprint', 'add blueprint <folder>/plan.dot', 'show blueprint', /^leaf01 +swp51 +spine01 +swp1$/m],
  ['custom-checks', undefined, 'show checks', /^uplinks +link /m],
  ['audit-syslog', 'set audit-syslog 127.0.0.1 port 9 protocol tcp', 'show audit-syslog', /127\.0\.0\.1/],
  ['sso', 'set sso <issuer> client-id netq readers staff auth none', 'show sso', /^Client ID: netq$/m],
]

let cluster: TestCluster
let recipient: string

const netq = (on: string, line: string) =>
  cluster.netq(on, ...line.replace('<folder>', cluster.folder).replace('<recipient>', recipient).split(' '))

const expectShown = (on: string, read: string, expected: RegExp) =>
  expect.poll(async () => (await netq(on, read)).out, { message: `${read} on ${on}` }).toMatch(expected)

beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  ;({ recipient } = generateAgeKey(join(cluster.folder, 'key.txt')))
  for (const [name, text] of Object.entries(INPUT_FILES)) writeFileSync(join(cluster.folder, name), text)
  const { checks } = cluster.getServer('ts02').paths
  mkdirSync(checks, { recursive: true })
  writeFileSync(join(checks, 'uplinks.yml'), 'table: link\nmust: {state: up}\nmessage: an uplink is down\n')
})
afterAll(() => cluster.end())

test('every setting has a case', () => {
  const tested = new Set(CASES.map(([directory]) => directory))
  expect([...tested].sort()).toEqual(SETTING_NAMES.toSorted())
})

test.for(CASES)('%s is written through a replica: %s', async ([, write, read, expected]) => {
  if (write) {
    expect((await netq('ts01', read)).out).not.toMatch(expected)
    // Some commands fail while a server's report is late.
    await cluster.waitUntilHealthy('ts02')
    const issuer = write.includes('<issuer>') ? (await new FakeOidcProvider().start()).issuer : ''
    expect(await netq('ts02', write.replace('<issuer>', issuer))).toMatchObject({ status: 0 })
  }
  for (const name of ['ts01', 'ts02']) await expectShown(name, read, expected)
})

test('the other replica finds nothing to change in an applied file, and refuses all of a faulty one', async () => {
  const { out: before } = await netq('ts01', 'export')
  expect((await netq('ts03', 'apply <folder>/credential.yml')).out).toMatch(/\nNothing to change\.\n$/)
  expect(await netq('ts03', 'apply <folder>/faulty.yml')).toMatchObject({
    status: 1,
    err: expect.stringContaining(
      'line 2: thresholds busy: `threshold` must be a number\nNothing was changed',
    ),
  })
  expect((await netq('ts01', 'export')).out).toBe(before)
})

// A directory can have several settings.
test('the cases have written every hash of settings and every scalar setting', async () => {
  const master = await cluster.master()
  const keys = buildStoreKeys(readSecrets(master.paths)!.prefix)
  for (const hash of SETTING_HASHES.keys())
    expect(await callAsAdmin(master, 'redis', 'EXISTS', keys.control(hash)), hash).toBe(1)
  expect(await callAsAdmin(master, 'redis', 'HKEYS', keys.cluster)).toEqual(
    expect.arrayContaining(SCALAR_SETTINGS.map(({ name }) => `${name}-chosen`)),
  )
})

describe('after a failover', () => {
  let survivors: string[]
  let exported: string
  beforeAll(async () => {
    const master = await cluster.master()
    survivors = cluster.servers.filter((server) => server !== master).map(({ name }) => name)
    exported = (await netq(master.name, 'export')).out
    await master.kill()
    await until('a replica is promoted', async () => survivors.includes((await cluster.findMaster())?.name))
  })

  test.for(CASES)('%s is kept: %s', async ([, , read, expected]) => {
    for (const name of survivors) await expectShown(name, read, expected)
  })

  test('the export is the same', async () => {
    for (const name of survivors)
      await expect.poll(async () => (await netq(name, 'export')).out).toBe(exported)
  })

  test('the new master takes a write', async () => {
    await expect.poll(() => netq(survivors[0], 'set limit rows 60')).toMatchObject({ status: 0 })
    await expectShown(survivors[1], 'show limits', /^rows +60 /m)
  })
})
