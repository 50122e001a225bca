import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ConfigError } from '../../../../src/base/config/config-error.ts'
import { readNetqConfig } from '../../../../src/base/config/netq-yml.ts'
import { writeAgentServers, writeAgentStatsEnabled } from '../../../../src/base/config/netq-yml-edit.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'

let paths: InstallPaths
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'yml-')))
})
afterEach(() => rmSync(paths.root, { recursive: true }))

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}
const read = () => readFileSync(paths.netqConfig, 'utf8')
const fragment = (name: string) => join(paths.netqConfigDir, name)

async function readIssues(): Promise<readonly string[]> {
  const error = await readNetqConfig(paths).then(
    () => undefined,
    (thrown: unknown) => thrown,
  )
  expect(error).toBeInstanceOf(ConfigError)
  return (error as ConfigError).lines
}

/** Defaults of the sections other than the agent's. */
const others = {
  stats: { retentionDays: 30 },
  backup: { intervalMs: 300_000, on: 'all', keep: undefined, maxAgeMs: undefined },
  userCommands: [],
}

const defaults = {
  servers: ['127.0.0.1'],
  port: 6379,
  vrf: 'default',
  heartbeatSeconds: 30,
  logLevel: 'info',
  stats: false,
  rowsPerTable: 100_000,
}

describe('reading netq.yml', () => {
  it.each([
    ['no file', undefined],
    ['an empty file', ''],
    ['only comments', '# nothing yet\n'],
    ['an empty section', 'netq-agent:\n'],
  ])('uses the defaults with %s', async (_name, text) => {
    if (text !== undefined) write(paths.netqConfig, text)
    expect(await readNetqConfig(paths)).toEqual({ agent: defaults, ...others })
  })

  it('a later file in config.d overrides earlier ones key by key', async () => {
    write(paths.netqConfig, 'netq-agent:\n  servers: [10.0.0.5]\n  port: 2000\n  hostname: leaf01\n')
    write(fragment('20-later.yml'), 'netq-agent:\n  port: 4000\n')
    write(fragment('10-first.yml'), 'netq-agent:\n  port: 3000\n  vrf: mgmt\n  log_level: debug\n')
    write(fragment('not-read.yml.bak'), 'netq-agent: [')
    expect(await readNetqConfig(paths)).toEqual({
      agent: {
        ...defaults,
        servers: ['10.0.0.5'],
        port: 4000,
        vrf: 'mgmt',
        logLevel: 'debug',
        hostname: 'leaf01',
      },
      ...others,
    })
  })

  it('reports the issues of all files together, with line numbers', async () => {
    write(
      paths.netqConfig,
      [
        '# a comment',
        'netq-agent:',
        '  servers:',
        '    - 10.0.0.5',
        '    - ts02',
        '  port: 80',
        '  verf: mgmt',
        'netq-agnet: {}',
        '',
      ].join('\n'),
    )
    write(fragment('more.yml'), 'netq-agent:\n  heartbeat_seconds: soon\n  log_level: loud\n')
    expect(await readIssues()).toEqual([
      `${paths.netqConfig}, line 3: \`servers\`: ts02 is not an IP address. You cannot use DNS names here`,
      `${paths.netqConfig}, line 6: \`port\` must be an integer from 1025 to 65535`,
      `${paths.netqConfig}, line 7: unknown key \`verf\` (valid keys: servers, port, vrf, heartbeat_seconds, log_level, hostname, labels, stats, rows_per_table)`,
      `${paths.netqConfig}, line 8: unknown key \`netq-agnet\` (valid keys: netq-agent, netq-notifier, notifier-integrations, notifier-filters, notifier-silences, netq-stats, netq-backup, user-commands)`,
      `${fragment('more.yml')}, line 2: \`heartbeat_seconds\` must be an integer from 1 to 300`,
      `${fragment('more.yml')}, line 3: \`log_level\` must be one of debug, info, warning, error`,
    ])
  })

  it('reads labels as they are written, and refuses invalid ones', async () => {
    write(paths.netqConfig, 'netq-agent:\n  labels:\n    rack: 012\n    pod: 1.10\n    site: no\n')
    expect((await readNetqConfig(paths)).agent.labels).toEqual({ rack: '012', pod: '1.10', site: 'no' })
    write(paths.netqConfig, 'netq-agent:\n  labels:\n    rack: Row A\n')
    expect(await readIssues()).toEqual([expect.stringContaining('line 3: a value in `labels` must be')])
  })

  it('accepts the statistics retention in days or weeks', async () => {
    write(paths.netqConfig, 'netq-stats: {retention: 2w}\nnetq-agent: {stats: true}\n')
    expect(await readNetqConfig(paths)).toMatchObject({
      agent: { stats: true },
      stats: { retentionDays: 14 },
    })
    write(paths.netqConfig, 'netq-stats:\n  retention: 0d\n')
    expect(await readIssues()).toEqual([
      `${paths.netqConfig}, line 2: \`retention\` must be a whole number of days from 1d to 9999d, such as 30d or 26w`,
    ])
  })

  it('enables and disables agent statistics without changing the rest of the file', async () => {
    const text = 'netq-agent:\n  # ours\n  servers:\n    - 10.0.0.5\n'
    write(paths.netqConfig, text)
    expect(await writeAgentStatsEnabled(paths, true)).toBe(true)
    expect(await writeAgentStatsEnabled(paths, true)).toBe(false)
    expect((await readNetqConfig(paths)).agent).toMatchObject({ servers: ['10.0.0.5'], stats: true })
    expect(await writeAgentStatsEnabled(paths, false)).toBe(true)
    expect(read()).toBe(text)
  })

  it('does not validate the notifier sections, and allows them only in netq.yml', async () => {
    write(paths.netqConfig, 'netq-agent:\n  port: 2000\nnotifier-filters: [not looked into]\n')
    expect((await readNetqConfig(paths)).agent.port).toBe(2000)
    write(fragment('slack.yml'), 'netq-agent:\n  port: 3000\nnotifier-integrations: []\n')
    expect(await readIssues()).toEqual([
      `${fragment('slack.yml')}, line 3: \`notifier-integrations\` is only allowed in ${paths.netqConfig}: move it there`,
    ])
  })

  it.each([
    ['a: &a 1\nb: *b\n', 'line 2: no anchor &b is defined above'],
    ['netq-agent:\n  servers: [10.0.0.5\n', 'line 3: not valid YAML'],
    ['netq-agent:\n  port: 2000\n  port: 3000\n', 'line 3: not valid YAML (Map keys must be unique)'],
    ['- netq-agent\n', 'line 1: expected a section such as `netq-agent:`'],
    ['netq-agent: [1]\n', 'line 1: `netq-agent` must be a mapping of keys to values'],
    ['netq-agent:\n  servers: {a: 10.0.0.5}\n', 'line 2: `servers` must be a list of IP addresses'],
    ['netq-agent:\n  servers: [10.0.0.5, 7]\n', 'line 2:'],
    ['netq-agent:\n  port: 2000.5\n', 'line 2: `port` must be an integer from 1025 to 65535'],
    ['netq-agent:\n  hostname: "a b"\n', 'line 2: `hostname` may contain only letters, digits, dots, dashes'],
    ['netq-agent:\n  vrf: a-name-that-is-too-long\n', 'line 2: `vrf` must be the name of a VRF'],
  ])('rejects %j', async (text, issue) => {
    write(paths.netqConfig, text)
    const issues = await readIssues()
    expect(issues).toHaveLength(1)
    expect(issues[0]).toContain(`${paths.netqConfig}, ${issue}`)
  })
})

describe('writing the servers', () => {
  it('creates a missing file', async () => {
    expect(await writeAgentServers(paths, { servers: ['10.0.0.5'], port: 6380 })).toBe(true)
    expect(read()).toBe('netq-agent:\n  servers:\n    - 10.0.0.5\n  port: 6380\n')
  })

  it('preserves comments, other keys, the file mode and a symlink', async () => {
    const real = join(paths.root, 'elsewhere.yml')
    write(
      real,
      [
        '# kept by hand: ask the NOC first',
        'netq-agent:',
        '  hostname: leaf01 # as in DNS',
        '  servers: [10.0.0.9]',
        '  port: 4000',
        '  # why debug',
        '  log_level: debug',
        'other-tool:',
        '  key:   value',
        '',
      ].join('\n'),
    )
    chmodSync(real, 0o600)
    mkdirSync(dirname(paths.netqConfig), { recursive: true })
    symlinkSync(real, paths.netqConfig)
    await writeAgentServers(paths, { servers: ['10.0.0.5', '10.0.0.6', '10.0.0.7'], vrf: 'mgmt' })
    expect(readFileSync(real, 'utf8')).toBe(
      [
        '# kept by hand: ask the NOC first',
        'netq-agent:',
        '  hostname: leaf01 # as in DNS',
        '  servers:',
        '    - 10.0.0.5',
        '    - 10.0.0.6',
        '    - 10.0.0.7',
        '  # why debug',
        '  log_level: debug',
        '  vrf: mgmt',
        'other-tool:',
        '  key: value',
        '',
      ].join('\n'),
    )
    expect(statSync(real).mode & 0o777).toBe(0o600)
  })

  it('preserves a file that has only comments', async () => {
    write(paths.netqConfig, '# how to fill this in: see the wiki\n')
    await writeAgentServers(paths, { servers: ['10.0.0.5'] })
    expect(read()).toBe('# how to fill this in: see the wiki\n\nnetq-agent:\n  servers:\n    - 10.0.0.5\n')
  })

  it('removes the servers', async () => {
    write(paths.netqConfig, 'netq-agent:\n  servers: [10.0.0.5]\n  port: 2000\n  hostname: leaf01\n')
    expect(await writeAgentServers(paths, {})).toBe(true)
    expect(read()).toBe('netq-agent:\n  hostname: leaf01\n')
    expect(await writeAgentServers(paths, {})).toBe(false)
  })

  it.each(['netq-agent:\n  servers: [10.0.0.5\n', 'netq-agent: yes please\n', '- a list\n'])(
    'leaves the invalid file %j unchanged',
    async (text) => {
      write(paths.netqConfig, text)
      await expect(writeAgentServers(paths, { servers: ['10.0.0.5'] })).rejects.toBeInstanceOf(ConfigError)
      expect(read()).toBe(text)
    },
  )
})
