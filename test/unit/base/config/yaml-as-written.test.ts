import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { parse as parseStandardYaml } from 'yaml'
import { readNetqConfig } from '../../../../src/base/config/netq-yml.ts'
import { writeAgentServers, writeAgentStatsEnabled } from '../../../../src/base/config/netq-yml-edit.ts'
import { formatYaml } from '../../../../src/base/config/yaml/writer.ts'
import { parseYamlFile } from '../../../../src/base/config/yaml-validation.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { parseNotifierSections, replaceNotifierSections } from '../../../../src/notifier/config/parse.ts'
import { parseStoredSettings, serializeSections } from '../../../../src/notifier/store/settings-sync.ts'

let paths: InstallPaths
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'yml-')))
  mkdirSync(paths.netqConfigDir, { recursive: true })
  onTestFinished(() => rmSync(paths.root, { recursive: true }))
})

function load(content: string | Buffer) {
  writeFileSync(paths.netqConfig, content)
  return readNetqConfig(paths)
}
const readAgent = async () => (await readNetqConfig(paths)).agent
const THREE = ['10.0.0.5', '10.0.0.6', '10.0.0.7']

describe('netq.yml', () => {
  it.each<[string, object]>([
    ['vrf: 010', { vrf: '010' }],
    ['vrf: no', { vrf: 'no' }],
    ['vrf: 1.10', { vrf: '1.10' }],
    ['vrf: !!str 010', { vrf: '010' }],
    ['hostname: !unsafe leaf01', { hostname: 'leaf01' }],
    ['vrf: &unused mgmt', { vrf: 'mgmt' }],
    ['hostname: 1e3', { hostname: '1e3' }],
    ['port: "6380"', { port: 6380 }],
    ['rows_per_table: 200,000', { rowsPerTable: 200_000 }],
    ['stats: Yes', { stats: true }],
    ["stats: 'ON'", { stats: true }],
    ['stats: off', { stats: false }],
    ['log_level: DEBUG', { logLevel: 'debug' }],
    ['servers: [10.0.0.5 10.0.0.6 10.0.0.7]', { servers: THREE }],
    ['servers:\n  - 10.0.0.5, 10.0.0.6, 10.0.0.7', { servers: THREE }],
    ['servers: 10.0.0.5', { servers: ['10.0.0.5'] }],
    ['servers: 10.0.0.5, 10.0.0.6,10.0.0.7', { servers: THREE }],
    ["servers: ['fd00::', fd00::6, 2001:db8::7]", { servers: ['fd00::', 'fd00::6', '2001:db8::7'] }],
    ["servers:\n  - 'fd00::'", { servers: ['fd00::'] }],
    ['<<: {port: 2000, vrf: a}\n  vrf: b', { port: 2000, vrf: 'b' }],
  ])('reads %j, also after an edit', async (line, expected) => {
    expect((await load(`netq-agent:\n  ${line}\n`)).agent).toMatchObject(expected)
    await writeAgentStatsEnabled(paths, true)
    expect(await readAgent()).toMatchObject({ ...expected, stats: true })
  })

  it.each([
    ...['vrf: !secret mgmt', 'vrf: !mine "mgmt"', "vrf: ! 'mgmt'", 'vrf: !!mine mgmt', 'vrf: !mine'],
    ...[
      "vrf: !!python/unicode 'mgmt'",
      'vrf: !!binary bWdtdA==',
      'vrf: !mine |-\n    mgmt',
      '!mine vrf: mgmt',
    ],
    ...['labels: !mine {a: b}', 'labels: ! {a: b}', 'servers: ! [10.0.0.5]', 'servers: [!mine 10.0.0.5]'],
  ])('refuses the tag in %j, and does not edit the file', async (line) => {
    const content = `netq-agent:\n  ${line}\n`
    const error = /^\S+netq\.yml, line 2: an unquoted ! starts a YAML tag.* real value$/
    await expect(load(content)).rejects.toThrow(error)
    await expect(writeAgentStatsEnabled(paths, true)).rejects.toThrow(error)
    expect(readFileSync(paths.netqConfig, 'utf8')).toBe(content)
  })

  const text = '# Zürich\nnetq-agent:\n  vrf: mgmt\n  port: 2000\n'
  it.each([
    ['UTF-16', Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['a UTF-8 byte order mark', `\ufeff${text}`],
    ['CR', text.replaceAll('\n', '\r')],
    ['document markers', `# ours\n---\n${text}...\n`],
    ['tabs in JSON', JSON.stringify({ 'netq-agent': { vrf: 'mgmt', port: '2000' } }, null, '\t')],
  ])('reads a file with %s', async (_, content) => {
    expect((await load(content)).agent).toMatchObject({ vrf: 'mgmt', port: 2000 })
  })

  it.each([
    ['netq-agent:\n\tport: 2000\n\tvrf: a\n', /line 2: .*tab.*use spaces$/],
    ['netq-agent:\n  vrf: #mgmt\n', /line 2: .*# starts a comment/],
    ['netq-agent:\n  vrf: null\n', /line 2: null means no value/],
    ['netq-agent:\n  port:2000\n', /line 2: put a space after the colon/],
    ['user-commands: !include more.yml\n', /line 1: an unquoted ! starts a YAML tag/],
    ['netq-agent:\n  vrf: “mgmt”\n', /line 2: curly quotes do not quote a value.*U\+201C/],
    ['netq-agent:\n  vrf: "mgmt”\n', /line \d: not valid YAML \(Missing closing "quote\)/],
    ['netq-agent:\n  vrf:\u00a0mgmt\n', /line 2: .*no-break space.*U\+00A0/],
    ['netq-agent:\n\u00a0\u00a0vrf: mgmt\n', /line 2: .*no-break space.*U\+00A0/],
    ['netq-agent: {}\n\ufeffnetq-stats: {}\n', /line 2: .*invisible.*U\+FEFF/],
    ['netq-agent:\n  servers: [fd00::, fd00::6, fd00::7]\n', /line 2: a colon at the end.*quotes/],
    ['{"netq-agent": {"labels": {\n// ours\n"a": "b"}}}\n', /line 2: JSON has no comments/],
    ['netq-agent:\n<<<<<<< HEAD\n  port: 2000\n', /line 2: .*merge conflict/],
    ['```yaml\nnetq-agent: {}\n```\n', /line 1: .*code fence/],
    [Buffer.from('netq-agent:\n  vrf: grün\n', 'latin1'), /line 2: .*save the file as UTF-8/],
    ['netq-agent:\n  vrf: "mgmt\u200b"\n', /line 2: .*invisible space \(U\+200B\)/],
    ['netq-agent:\n  vrf: &ours a\n  hostname: *our\n', /line 3: no anchor &our/],
    ['netq-agent: {}\nnetq-agent: {}\n', /line 2: .*already set above/],
    ['netq-agent: {}\n---\nnetq-stats: {}\n', /line 2: a second YAML document/],
    ['netq-agent: &a\n  <<: *a\n', /an alias that contains itself/],
    ['netq-agent:\nv\0r\0f\0', /line 2: this is not UTF-8 text/],
  ])('rejects %j with the cause', (content, error) => expect(load(content)).rejects.toThrow(error))

  it.each(['config.d/a.yaml', 'config.d/A.YML', 'netq.yaml'])('reads %s', async (name) => {
    writeFileSync(join(dirname(paths.netqConfig), name), 'netq-agent: {vrf: mgmt}\n')
    expect((await load('# nothing\n')).agent.vrf).toBe('mgmt')
  })

  it.each(['---\n', '--- # ours\n', '# ours\n---\n...\n'])('edits the empty document %j', async (content) => {
    await load(content)
    await writeAgentServers(paths, { servers: THREE })
    expect((await readAgent()).servers).toEqual(THREE)
  })

  it('removes a key that is merged, and keeps the aliases of one that has an anchor', async () => {
    await load('netq-agent:\n  <<: {port: 2000}\n')
    await writeAgentServers(paths, {})
    expect((await readAgent()).port).toBe(6379)
    await load('netq-agent:\n  vrf: &name red\n  hostname: *name\n')
    await writeAgentServers(paths, { vrf: 'blue' })
    expect(await readAgent()).toMatchObject({ vrf: 'blue', hostname: 'red' })
  })
})

const toUserCommand = (written: string) =>
  `user-commands:\n- service: misc\n  commands:\n  - period: 60\n    key: 010\n    command: ${written}\n`

it.each([
  ['! grep -q down /run/x', 'single quotes'],
  ['!grep -q down /run/x', 'single quotes'],
  ['! [ -e /run/x ]', 'single quotes'],
  ['[ ! -e /run/x ]', 'single quotes'],
  ['[ ! "$(pidof bgpd)" ]', 'single quotes'],
  ['[ "$(cut -d, -f1 /run/x)" = up ]', 'single quotes'],
  ['[ $(cut -d, -f1 /run/x) = up ]', 'a comma makes this shell test a list'],
  ['[ -e /run/x ] && [ -e /run/y ]', 'single quotes'],
  ['grep -q state: /run/x', 'single quotes'],
  ['grep -q “a b” /run/x', 'retype it with straight quotes'],
  ['["grep -q\u00a0a /run/x"]', 'retype it with straight quotes and plain spaces'],
])('refuses the user command %j', async (written, advice) => {
  await expect(load(toUserCommand(written))).rejects.toThrow(new RegExp(`line 6: .*${advice}`))
})

it.each<[string, string?]>([
  ["'! grep -q down /run/x'", '! grep -q down /run/x'],
  ['[ /run/a -nt /run/b ]'],
  ['[grep, "“a”", /run/x]', "'grep' '“a”' '/run/x'"],
  ['[ -e /run/x ]'],
  ['[ $(wc -l < /run/x) -gt 3 ]'],
  ['true'],
  ['!unsafe echo {{x}}', 'echo {{x}}'],
  ["grep -q '“' /run/x"],
  ['[ ls -lt /tmp ]', 'ls -lt /tmp'],
  ['[ sleep, 010 ]', "'sleep' '010'"],
  ['>-\n      ! test -e\n      *.x', '! test -e *.x'],
  ['|2\n      a: b: c', 'a: b: c\n'],
])('reads the user command %j', async (written, command = written) => {
  expect((await load(toUserCommand(written))).userCommands).toMatchObject([{ key: '010', command }])
  await writeAgentStatsEnabled(paths, true)
  expect((await readNetqConfig(paths)).userCommands).toMatchObject([{ key: '010', command }])
})

describe("the notifier's sections", () => {
  const mail = (password: string) => `notifier-integrations:
- name: no
  type: Email
  server: ::1
  port: '587'
  from: netq@example.net
  to: a@example.net, b@example.net
  user: 007
  password: ${password}
notifier-filters:
- name: 1.10
  rule: {hostname: "\\bleaf", ifname: 'swp5[12]'}
  output: no
  terminate_on_match: off
`
  const needQuotes = [
    ...['!sesame', '!!sesame', '! sesame', '!secret sesame', '!a!sesame', '!<sesame>', '!sesame!', '&sesame'],
    ...['*sesame', '@sesame', '%sesame', '`sesame', '>sesame', '> sesame', '|sesame', '>5', '[a]sesame'],
    ...['a: sesame', 'sesame:', '“sesame”', 'a\u00a0sesame', 'sesame\u200b'],
  ]
  it.each(needQuotes)('refuses the unquoted password %j, without repeating it', async (password) => {
    const { message } = await parseNotifierSections(mail(password), 'netq.yml').catch((error) => error)
    expect(message).toMatch(/^netq\.yml, line 9: .*quote/)
    expect(message).not.toContain('sesame')
  })

  it.each(needQuotes)('opens the stored password %j', async (password) => {
    const { sections } = await parseNotifierSections(mail(`'${password}'`), 'netq.yml')
    const { integrations } = await parseStoredSettings(serializeSections(sections))
    expect(integrations).toMatchObject([{ password }])
  })

  const plain = ['0x1F', '1e3', '12345678901234567890', 'a#b', '00:11:22:33:44:55', 'True', 'a“b', '//a']
  it.each([...plain.map((text) => [text, text]), ...needQuotes.map((text) => [`'${text}'`, text])])(
    'stores the password %s in a form that any YAML parser reads',
    async (written, password) => {
      const { sections } = await parseNotifierSections(mail(written), 'netq.yml')
      expect(sections).toMatchObject({
        'notifier-integrations': [
          {
            name: 'no',
            type: 'email',
            port: 587,
            to: ['a@example.net', 'b@example.net'],
            user: '007',
            password,
          },
        ],
        'notifier-filters': [
          {
            name: '1.10',
            rule: { hostname: '\\bleaf', ifname: 'swp5[12]' },
            output: ['no'],
            terminate_on_match: false,
          },
        ],
      })
      expect(parseStandardYaml(await replaceNotifierSections('', sections))).toEqual(sections)
      const edited = await replaceNotifierSections(mail(written), { ...sections, 'netq-notifier': {} })
      expect((await parseNotifierSections(edited, 'netq.yml')).sections).toMatchObject(sections)
    },
  )

  it.each(['“a”', 'a\u00a0b', 'a #1', '[ -e x ]', 'null', "it's \u00a0 '", 'a\\b', 'a::', 'a // b'])(
    'writes %j so that it reads back',
    async (name) => {
      const sections = { 'notifier-filters': [{ name }] }
      const edits = ['', '{"netq-agent": {}}'].map((text) => replaceNotifierSections(text, sections))
      for (const written of await Promise.all([...edits, formatYaml(sections)]))
        expect((await parseNotifierSections(written, 'netq.yml')).sections).toEqual(sections)
    },
  )
})

it('keeps the spelling of numbers without a schema, so that a support archive finds secrets', async () => {
  expect((await parseYamlFile('f', 'a: 0x1F2E3D\nb: 15\n')).value).toEqual({ a: '0x1F2E3D', b: 15 })
})

describe("NetQ's own netq.yml", () => {
  it.each(['INFO,', 'debug'])('stores the severity %s as INFO', async (severity) => {
    const text = `notifier-integrations:\n- name: pd\n  type: pagerduty\n  api_integration_key: 0123\n  severity: ${severity}`
    expect((await parseNotifierSections(text, 'netq.yml')).sections).toMatchObject({
      'notifier-integrations': [{ severity: 'INFO', api_integration_key: '0123' }],
    })
  })

  it.each<[string, object]>([
    [
      'backend:\n  port: 6379\n  server: 10.0.0.5\n  vrf: default\n',
      { servers: ['10.0.0.5'], vrf: 'default' },
    ],
    ["backend: {port: '6380', role: master, server: 10.0.0.5, vrf: mgmt}", { port: 6380, vrf: 'mgmt' }],
    [`backend:\n  server: ${THREE.join(',')}\n  port: 26379\n`, { servers: THREE, port: 6379 }],
    [`backend:\n  server: ${THREE.join(' ')}\n  vrf:\n`, { servers: THREE, vrf: 'default' }],
    [`backend: {server: [${THREE}], vrf: ''}`, { servers: THREE, vrf: 'default' }],
    ['backend:\ndocker: {enable: true, poll_period: 15}\nnetqd: {log_level: info}\n', { port: 6379 }],
    [
      'backend: {server: 10.0.0.5}\nnetq-agent: {log_level: debug}',
      { servers: ['10.0.0.5'], logLevel: 'debug' },
    ],
    ['netq-agent: {server: 10.0.0.5, vrf: mgmt}', { servers: ['10.0.0.5'], vrf: 'mgmt' }],
  ])('reads %j', async (text, expected) => {
    expect((await load(text)).agent).toMatchObject(expected)
    expect((await parseNotifierSections(text, 'netq.yml')).sections).toEqual({})
  })

  it.each([
    ['backend:\n  server: ts01\n', /line 2: .*DNS names/],
    ['backend: {server: 10.0.0.5}\nnetq-agent: {servers: [10.0.0.6]}', /line 1: .*different servers/],
    ['netq-agent:\n  server: 10.0.0.5\n  port: 31980\n', /line 3: .*netq config add server/],
    ['netq-cli:\n  server: 10.0.0.5\n', /line 1: `netq-cli` .*remove it/],
  ])('rejects %j with the fix', (text, error) => expect(load(text)).rejects.toThrow(error))

  it.each([
    'backend: {server: 10.0.0.9, port: 6380, vrf: a}\n',
    'netq-agent: {server: 10.0.0.9, port: 31980}\n',
  ])('replaces or removes the server of %j', async (text) => {
    for (const servers of [THREE, undefined]) {
      writeFileSync(paths.netqConfig, text)
      expect(await writeAgentServers(paths, servers ? { servers } : {})).toBe(true)
      expect(await readAgent()).toMatchObject({
        servers: servers ?? ['127.0.0.1'],
        port: 6379,
        vrf: 'default',
      })
      expect(readFileSync(paths.netqConfig, 'utf8')).not.toContain('10.0.0.9')
    }
  })
})

it.each([
  ['.*down.* #2 requested by the NOC', '.*down.*'],
  ['^link down #1 priority', '^link down'],
  ['down #2 in the runbook', 'down'],
])('reads the message rule %s', async (written, message) => {
  const text = `notifier-filters:\n- name: a\n  rule:\n    message: ${written}\n  output: [ALL]\n`
  const { sections } = await parseNotifierSections(text, 'netq.yml')
  expect(sections).toMatchObject({ 'notifier-filters': [{ rule: { message } }] })
})

it('starts the agent with notifier rules of NetQ 1.4, which only the notifier rejects', async () => {
  const filters = 'notifier-filters:\n- name: a\n  rule: {peer_name: swp1}\n  action:\n  output: [ALL]\n'
  const text = `backend: {server: 10.0.0.5}\n${filters}`
  expect((await load(text)).agent.servers).toEqual(['10.0.0.5'])
  await expect(parseNotifierSections(text, 'netq.yml')).rejects.toThrow(/line 4: unknown key `peer_name`/)
})
