import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { buildJsonSchema, exportDocument, formatDocument } from '../../../../src/admin/settings/document.ts'
import { planConfiguration } from '../../../../src/admin/settings/plan.ts'
import { listGuards, readStoredConfiguration } from '../../../../src/admin/settings/stored-configuration.ts'
import { LoginWithheldError } from '../../../../src/collect/driver.ts'
import { DeviceDirectory } from '../../../../src/poller/device-directory.ts'
import { DeviceDrivers } from '../../../../src/poller/drivers.ts'
import { formatApplyResult } from '../../../../src/settings/framework/configuration.ts'
import { SETTING_WRITE_RPCS } from '../../../../src/settings/setting-writes.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { readLimitsWithAuditDays } from '../../../../src/store/read/audit-log.ts'
import { encryptEdit } from '../../../../src/store/secrets/edits.ts'
import { decryptHashes, type SecretStoreHandle } from '../../../../src/store/secrets/records.ts'
import {
  readAgentHosts,
  readDevices,
  readDevicesWithCredentials,
} from '../../../../src/store/settings/devices.ts'
import { readIntent, readThresholdRules } from '../../../../src/store/settings/read.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { startStore } from '../../../support/redis.ts'
import { SAMPLE_CONFIGURATION, SAMPLE_SECRETS, toReference } from '../../../support/sample-configuration.ts'

let redis: Awaited<ReturnType<typeof startStore>>
let handle: SecretStoreHandle

beforeAll(async () => {
  redis = await startStore()
  handle = {
    redis: redis.admin,
    keys: buildStoreKeys(redis.secrets.prefix),
    readKey: () => redis.secrets.secretsKey,
  }
})
afterAll(() => redis.stop())

const secrets = Object.entries(SAMPLE_SECRETS).map(([name, value]) => [toReference(name), value])
const KEEP = `'${toReference('UNSET')}'`

async function plan(request, isAdministrator = true) {
  const by = isAdministrator ? 'root' : 'token ci on 10.0.0.5'
  const stored = await readStoredConfiguration(handle)
  const hosts = await readAgentHosts(handle)
  const inputs = {
    stored: decryptHashes(handle.readKey, stored),
    agentHosts: [...hosts],
    by,
    now: Date.now(),
    isAdministrator,
  }
  const { result, records } = await planConfiguration({ file: 'f.yml', ...request }, inputs)
  return { result, edit: { records, guards: listGuards(stored) } }
}

const commit = async ({ edit }) =>
  (
    await applySettingEdit(
      handle.redis,
      1,
      'configuration',
      encryptEdit(handle.readKey(), 'configuration', SETTING_WRITE_RPCS.configuration.request.parse(edit)),
    )
  ).outcome

async function apply(text, options = {}) {
  const planned = await plan({ text, ...options })
  expect(await commit(planned)).toBe('OK')
  return formatApplyResult(planned.result)
}

async function applyAsToken(request) {
  const planned = await plan(request, false)
  expect(await commit(planned)).toBe('OK')
  return planned.result
}

const exportNow = async () =>
  exportDocument(decryptHashes(handle.readKey, await readStoredConfiguration(handle)))
let firstOutput = ''

beforeEach(async () => {
  await handle.redis.flushall()
  firstOutput = await apply(SAMPLE_CONFIGURATION, { secrets })
})

it('stores every kind of object as its own commands do, and shows no secret', async () => {
  expect(firstOutput).toContain('~ settings flow-learning: off -> on\n+ limits history-days: 60\n')
  expect(firstOutput).toContain('+ credentials lab\n    type: snmp-v2c\n    community: (hidden)\n')
  expect(firstOutput + JSON.stringify(await exportNow())).not.toContain('sesame')
  expect(JSON.stringify(await readStoredConfiguration(handle))).not.toContain('sesame')
  expect((await readDevicesWithCredentials(handle)).credentials[0].login.auth).toEqual({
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
  expect(await apply(SAMPLE_CONFIGURATION, { secrets })).toMatch(/^(Read the .*\n){7}Nothing to change.\n$/)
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

it('an old export leaves a PagerDuty channel at WARNING, and warns of a rule that it takes away', async () => {
  const toChannel = (keys: string) => `{type: pagerduty, api_integration_key: k, ${keys}}`
  await apply(`channels: [${toChannel('name: old, severity: WARNING')}]`)
  const output = await apply(`channels: [${toChannel('name: old')}, ${toChannel('name: new')}]
thresholds:
  low: {event: TCA_CPU_UTILIZATION_UPPER, threshold: 90, severity: INFO}
  plain: {event: TCA_CPU_UTILIZATION_UPPER, threshold: 90}`)
  expect(output).toContain('The severity of low is too low for old, new.')
  expect(output).toContain('The severity of plain is too low for new.')
  const { channels, thresholds } = await exportNow()
  expect(channels.find(({ name }) => name === 'old').severity).toBe('WARNING')
  expect(thresholds.plain.severity).toBe('WARNING')
})

it.each(['alert-notifications: on', 'alert-severity: impact', 'flap-hold: 2d'])(
  'refuses the deleted setting %s',
  async (line) => {
    await expect(apply(`settings:\n  probes: on\n  ${line}`)).rejects.toThrow(
      /line 3: settings [a-z-]+: this setting no longer exists\. Remove it from the file/,
    )
  },
)

it.each([
  ['an edit', () => apply('limits: {hosts: 9}')],
  ['a changed value', () => apply('settings: {passive-loss: off}')],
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
  ['filters: [{name: a, output: nobody}]', 'unknown channel nobody'],
  ['thresholds: {a: {event: TCA_CPU_UTILIZATION_UPPER, threshold: 101}}', 'must be below'],
  ['labels: {a: {role: }}', 'a label needs one value'],
  ['labels: {a: {role: ""}}', 'a label needs one value'],
  ['labels:\n  a: {b: c}\n  a: {b: d}', /line 3: .*this key is already set above/],
  ['labels: {}\nsops: {version: 3.9.0}', 'line 2: the file is encrypted with SOPS'],
  ['intent: {a: {from: x, reach: "db01:5432"}}', 'Remove the port, and give the rule `port: 5432`'],
  ['intent:\n  rules:\n    a: {from: x, reach: y}', 'put the rules directly below `intent:`'],
  ['```yaml\nlabels: {}\n```', /line 1: .*remove this Markdown code fence/],
  ['{\n  // none\n  "labels": {}\n}', 'line 2: JSON has no comments'],
  ['{"a": "x //y",\n "labels": {}, /* none */ }', 'line 2: JSON has no comments'],
  ['labels:\n<<<<<<< HEAD\n  a: {b: c}\n=======\n>>>>>>> main', /line 2: .*resolve the merge conflict/],
  ['labels: &all {a: *all}', 'an alias that contains itself'],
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

describe('a file as people write it', () => {
  const repeat = (count, toLine) => Array.from({ length: count }, (_, i) => toLine(i)).join('\n')
  const dryRun = async (text, options = {}) =>
    formatApplyResult((await plan({ text, dryRun: true, ...options })).result)

  it('may merge its defaults into 4,000 devices', async () => {
    const devices = repeat(4000, (i) => `  d${i}: {<<: *snmp, address: 10.9.${i >> 8}.${i & 255}}`)
    const { result } = await plan({ text: `x-defaults: &snmp {credential: lab}\ndevices:\n${devices}` })
    expect(result.changes).toHaveLength(4000)
  })

  it.each([
    [
      'aliases that multiply',
      `x-0: &a0 [x, x]\n${repeat(40, (i) => `x-${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)}`,
      /^[^\n]*too many aliases[^\n]*$/,
    ],
    ['too many keys', `labels:\n${repeat(200_000, (i) => `  n${i}: {a: b}`)}`, 'over 400000 keys'],
    [
      '101 thresholds',
      `thresholds:\n${repeat(101, (i) => `  t${i}: {event: TCA_CPU_UTILIZATION_UPPER, threshold: 90}`)}`,
      'at most 100, besides the default ones',
    ],
  ])('is refused with %s', async (_, text, problem) => {
    await expect(plan({ text })).rejects.toThrow(problem)
  })

  it('may write whole numbers with a point', async () => {
    expect(await dryRun('intent: {a: {from: sw1, reach: sw2, port: 5432.0}}')).toContain('port: 5432\n')
    expect(await dryRun('{"version": 1.0, "labels": {}}')).toBe('Nothing to change.\n')
  })

  it.each([
    ['ENC[AES256_GCM,data:c2VzYW1l,type:str]', 'looks encrypted'],
    ['$ANSIBLE_VAULT;1.1;AES256', 'looks encrypted'],
    [`ex${toReference('REST')}`, 'has a reference that netq does not resolve'],
    ['{{ vault_community }}', 'looks like a variable or a template'],
  ])('is refused with the secret %s, unless a file has it', async (secret, problem) => {
    const toFile = (value) => `credentials:\n  new: {type: snmp-v2c, community: '${value}'}`
    const error = `f.yml, line 2: credentials new: \`community\` ${problem}`
    await expect(dryRun(toFile(secret))).rejects.toThrow(error)
    const variable = toReference('COMMUNITY')
    await expect(dryRun(toFile(variable), { secrets: [[variable, secret]] })).rejects.toThrow(error)
    const file = `\${file:community}`
    await apply(toFile(file), { secrets: [[file, secret]] })
    expect((await readDevicesWithCredentials(handle)).credentials).toContainEqual(
      expect.objectContaining({ login: { type: 'snmp-v2c', community: secret } }),
    )
    expect(await apply(await formatDocument(await exportNow()))).toContain('Nothing to change')
  })

  it.each([
    ['reach: sw1, port: "80:8080"', 'intent a: `80:8080` is read as all ports from 80 to 8080'],
    ['reach: sw1, port: "5,432"', 'intent a: `5,432` is read as two ports'],
    ['reach: any', 'nodes that netq does not know: any (in a)'],
  ])('is warned of %s', async (fields, warning) => {
    expect(await dryRun(`intent: {a: {from: '*', ${fields}}}`)).toContain(warning)
  })

  it('is not warned of a usual rule', async () => {
    const rule = `{from: [leaf*, role=web, 10.0.0.1], reach: sw1.example.com, port: "80,443"}`
    expect(await dryRun(`intent: {a: ${rule}}`)).not.toContain('Warning')
  })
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

describe('the minimum of the audit log', () => {
  const readAuditDays = async () => (await readLimitsWithAuditDays(handle))['audit-days']

  it.each([
    { text: 'limits: {history-days: 1}' },
    { text: 'limits: {}', prune: true },
    { do: 'set', what: 'limits', name: 'history-days', value: 1 },
    { do: 'delete', what: 'limits', name: 'history-days' },
  ])('stays at the earlier history-days after a token sends %j', async (request) => {
    const { warnings } = await applyAsToken(request)
    expect(warnings).toContainEqual(expect.stringMatching(/shortens the history from 60 to (1|30) days/))
    expect(await readAuditDays()).toBe('60')
    await applyAsToken({ text: 'limits: {history-days: 2}' })
    await applyAsToken({ text: 'limits: {history-days: 1}', prune: true })
    expect(await readAuditDays()).toBe('60')
    expect((await applyAsToken({ text: JSON.stringify(await exportNow()), prune: true })).changes).toEqual([])
  })

  it('is in no file', async () => {
    await expect(plan({ text: 'limits: {audit-days: 1}' }, false)).rejects.toThrow(
      'netq set limit audit-days',
    )
    await expect(plan({ do: 'delete', what: 'limits', name: 'audit-days' }, false)).rejects.toThrow(
      'not exist',
    )
  })

  it('warns of a shorter age or size of a table too, and not of a longer one', async () => {
    const { warnings } = await applyAsToken({
      text: 'limits: {history-days: 90, "history-days:route": 8, "history-days:mac": 9, history-gigabytes: 1}',
    })
    expect(warnings).toEqual([
      expect.stringContaining('the history from 3000 to 1 GB'),
      expect.stringContaining('the table mac from 60 to 9 days'),
    ])
  })
})

describe('the difference', () => {
  it('names each file and variable that was read, and hides a value that would otherwise be public', async () => {
    await apply('filters: []\nthresholds: {}', { prune: true })
    const file = `\${file:link}`
    const { result } = await plan({
      text: `notifier: {proxy: '${toReference('PROXY')}'}\nchannels: [{name: s, type: slack, webhook: '${file}'}]`,
      secrets: [
        [toReference('PROXY'), 'http://sesame.example:3128'],
        [file, 'https://a.example/sesame'],
        [toReference('UNUSED'), 'sesame'],
      ],
      paths: [[file, '/etc/target']],
      prune: true,
      dryRun: true,
    })
    expect(formatApplyResult(result)).toContain(
      'Read the variable PROXY for notifier proxy.\nRead the file /etc/target for channels s.\nRead the variable UNUSED.\n',
    )
    expect(JSON.stringify(result)).not.toContain('sesame')
  })

  it.each(['$sesame', '"{{ sesame }}"', '$(cat sesame)', '"%sesame%"', `a\${sesame}`, `\${sesame}`])(
    'refuses the secret %s, without repeating it',
    async (secret) => {
      const text = `credentials:\n  new:\n    type: snmp-v2c\n    community: ${secret}`
      const { message } = await plan({ text }).catch((error) => error)
      expect(message).toMatch(/^f.yml, line 4: credentials new: `community` .* give \$\{file:PATH\}$/)
      expect(message).not.toContain('sesame')
    },
  )

  it.each(['!secret sesame', '!vault |\n      sesame', '!Ref sesame', '!env_var "sesame"', '!sesame'])(
    'refuses the tag in the secret %s, without repeating it',
    async (secret) => {
      const text = `credentials:\n  new:\n    type: snmp-v2c\n    community: ${secret}`
      const { message } = await plan({ text }).catch((error) => error)
      expect(message).toMatch(/^f.yml, line 4: an unquoted ! starts a YAML tag/)
      expect(message).not.toContain('sesame')
    },
  )

  it('refuses a tag behind an alias, and a variable in a form', async () => {
    const text = 'x-a: &a !secret mail\ncredentials: {new: {type: snmp-v2c, community: *a}}'
    await expect(plan({ text })).rejects.toThrow('line 1: an unquoted ! starts a YAML tag')
    const value = { type: 'snmp-v2c', community: '$NAME' }
    await expect(plan({ do: 'add', what: 'credentials', name: 'new', value })).rejects.toMatchObject({
      issues: [{ field: 'community' }],
    })
  })

  it('accepts a secret that only has a dollar sign', async () => {
    expect(await apply('credentials: {new: {type: snmp-v2c, community: pa$$word}}')).not.toContain('Warning')
  })
})

it.each([
  '{type: password, user: a, password: ab,sesame}',
  '{type: password, user: a, password: ab, sesame: cd}',
  '{type: password, password: ab,cd,sesame, user: a}',
  '{type: password, user: a, password:sesame}',
  '{type: password, user: a, password=sesame}',
  '{type: password, user: a, sesame}',
  '{type: password, user: a, password: ab}sesame}',
  '{type: password, user: a, password: "ab"sesame"}',
  '{type: password, user: a, password: "\\Usesame12"}',
  '{type: password, user: &u a, password: *sesame}',
  '\n    type: password\n    password: | sesame\n      x',
  '\n    type: password\n    password sesame: x',
  '\n    type: password\n    password: !e!sesame\n      x',
])('refuses the credential %j without repeating its secret', async (entry) => {
  const { message } = await plan({ text: `credentials:\n  new: ${entry}\n` }).catch((error) => error)
  expect(message).toMatch(/^f\.yml, line \d/)
  expect(message).not.toContain('sesame')
})

it('does not repeat the rest of a proxy password as the name of a setting', async () => {
  const { message } = await plan({ text: 'notifier: {proxy: http://u:ab,sesame@a}' }).catch((error) => error)
  expect(message).toContain('line 1: notifier: unknown key, which is not repeated')
  expect(message).not.toContain('sesame')
})

it('still names a misspelled key beside a secret', async () => {
  const text = 'credentials: {new: {type: password, password: ab, usr: a}}'
  await expect(plan({ text })).rejects.toThrow('unknown key `usr`')
})

describe("a token's device", () => {
  const toCredential = (secret) => `credentials: {lab: {type: snmp-v2c, community: ${secret}}}\n`
  const SW1 = 'sw1: {address: 127.0.0.1, port: 16101, credential: lab}'
  const listHeld = async () => (await readDevices(handle)).flatMap(({ name, isHeld }) => (isHeld ? name : []))
  const setCredential = { do: 'set', what: 'credentials', name: 'lab' }

  beforeEach(async () => {
    const text = `${toCredential('dummy')}devices: {${SW1}, x: {address: 127.0.0.3, credential: lab}}`
    expect((await applyAsToken({ text })).held).toEqual([])
  })

  it.each([
    ['a file', { text: toCredential('sesame') }, true],
    ['a form', { ...setCredential, value: { type: 'snmp-v2c', community: 'sesame' } }, true],
    ['a token', { text: toCredential('sesame') }, false],
  ])('is held when %s replaces its credential', async (_, request, isAdministrator) => {
    expect((await plan({ ...request, dryRun: true }, isAdministrator)).result.held).toHaveLength(1)
    const planned = await plan(request, isAdministrator)
    await commit(planned)
    expect(planned.result.held).toEqual([{ name: 'x', address: '127.0.0.3' }])
    expect(formatApplyResult(planned.result)).toMatch(
      /changed credential: sw1\.\nHeld: the device x at 127\.0\.0\.3 .* netq accept device x\n/,
    )
    expect(await listHeld()).toEqual(['x'])
  })

  it('is held by an export that lists it, and gets no login from the poller', async () => {
    await apply(JSON.stringify(await exportNow()), {
      secrets: [[toReference('NETQ_CREDENTIAL_LAB_COMMUNITY'), 'sesame']],
    })
    await handle.redis.hset(handle.keys.assignments, 'x', '1 10.0.0.5', 'sw1', '1 10.0.0.5')
    const devices = new Map((await new DeviceDirectory().read(handle)).map((one) => [one.name, one]))
    expect(devices.get('sw1').login).toMatchObject({ community: 'sesame' })
    expect(JSON.stringify(devices.get('x'))).not.toContain('sesame')
    const poll = new DeviceDrivers().openSession(devices.get('x')).poll('state', AbortSignal.timeout(1000))
    await expect(poll).rejects.toThrow(LoginWithheldError)
    await expect(poll).rejects.toThrow('netq accept device x')
  })

  it('is not released by a token, even one that knows the secret', async () => {
    await apply(toCredential('sesame'))
    for (const secret of ['sesame', 'dummy']) {
      const text = `${toCredential(secret)}devices: {${SW1}, x: {address: 127.0.0.4, port: ${secret.length}, credential: lab}}`
      await applyAsToken({ text })
      expect(await listHeld()).toEqual(['x'])
    }
    const value = { address: '127.0.0.4', credential: 'lab', isHeld: false }
    await expect(plan({ do: 'set', what: 'devices', name: 'x', value }, false)).rejects.toThrow('unknown key')
    expect((await applyAsToken({ text: JSON.stringify(await exportNow()), prune: true })).changes).toEqual([])
    expect(await listHeld()).toEqual(['x'])
  })

  it("includes an administrator's device whose address or jump host the token has changed", async () => {
    const toLogin = (secret) =>
      `credentials: {ssh: &login {type: password, user: a, password: ${secret}}, hop: *login}\n`
    const toDevices = (jump, address) =>
      `devices: {a: {address: 127.0.0.5, credential: ssh, driver: junos, jump: ${jump}, jump_credential: hop}, b: {address: ${address}, credential: ssh, driver: junos}}`
    await apply(toLogin('sesame') + toDevices('127.0.0.8', '127.0.0.6'))
    await applyAsToken({ text: toLogin('dummy') + toDevices('127.0.0.9', '127.0.0.7') })
    expect(await listHeld()).toEqual([])
    expect(await apply(toLogin('sesame'))).toContain('a at 127.0.0.5 through the jump host 127.0.0.9')
    expect(await listHeld()).toEqual(['a', 'b'])
    // Only b gets an address that the token did not choose.
    await apply(toLogin('sesame') + toDevices('127.0.0.9', '127.0.0.6'))
    expect(await listHeld()).toEqual(['a'])
  })

  it('is held by a restore that gives it the secret of this cluster', async () => {
    const { redis: client, keys } = handle
    const step = (name) => client.call('FCALL', 'netq_restore', 0, name, 'id', 'backup')
    await step('begin')
    await client.rename(keys.devices, `${keys.staged}c:devices`)
    await client.copy(keys.credentials, `${keys.staged}c:credentials`)
    await apply(toCredential('sesame'))
    await step('ready')
    await step('swap')
    expect(await listHeld()).toEqual(['x'])
  })
})
