import { describe, expect, it } from 'vitest'
import type { CliCommand } from '../../../../src/cli/core/command.ts'
import { findCommand, listNextKeywords } from '../../../../src/cli/parse/match.ts'
import { compileUsage } from '../../../../src/protocol/grammar/grammar.ts'
import { commands } from './sample-commands.ts'

const split = (typed: string) => typed.split(' ').filter((word) => word !== '')

function read(typed: string): { usage: string; args: unknown } | string {
  const found = findCommand(commands, split(typed))
  return 'problem' in found ? found.problem : { usage: found.command.usage, args: found.args }
}

const parseArgs = (typed: string) => (read(typed) as { args: unknown }).args

describe('parsing by usage line', () => {
  it.each([
    ['show agents', {}],
    ['show agents json count', { count: true, json: true }],
    ['leaf01 show agents', { hostname: 'leaf01' }],
    ['leaf* show interfaces swp1 json', { hostname: 'leaf*', 'remote-interface': 'swp1', json: true }],
    ['show interfaces json state up lo', { 'remote-interface': 'lo', state: 'up', json: true }],
    ['show interfaces type bond', { bond: true }],
    [
      'show interface-rates swp1 between 6h and now step 5m',
      {
        interface: 'swp1',
        between: true,
        and: true,
        'text-time': '6h',
        'text-endtime': 'now',
        step: true,
        span: '5m',
      },
    ],
    ['show interfaces type bond count state down', { bond: true, count: true, state: 'down' }],
    ['show ip addresses', { ip: true }],
    ['show ipv6 addresses fe80::1', { ipv6: true, ip: 'fe80::1' }],
    ['show ip addresses 10.0.0.0/24 vrf mgmt', { ip: true, 'ip/prefixlen': '10.0.0.0/24', vrf: 'mgmt' }],
    ['show ip addresses 10.0.0.1 swp1', { ip: '10.0.0.1', 'remote-interface': 'swp1' }],
    ['show ip neighbors 00:02:00:00:00:11', { mac: '00:02:00:00:00:11' }],
    ['show macs vlan 10 origin', { vlan: true, '1-4096': '10', origin: true }],
    ['show vlan 4096', { '1-4096': '4096' }],
    ['show services ntp status ok', { name: 'ntp', status: true, ok: true }],
    ['config ts add server a b', { address: 'a b' }],
    ['config add server a b c vrf mgmt', { server: 'a b c', vrf: 'mgmt' }],
    ['config add server 10.0.0.5 port 6380', { server: '10.0.0.5', port: true, '1025-65535': '6380' }],
    ['config restart agent', { restart: true }],
    ['help show macs', { keywords: 'show macs' }],
  ])('%s', (typed, args) => {
    expect(parseArgs(typed)).toEqual(args)
  })

  it('prefers the longer command if both match', () => {
    expect(read('help list')).toMatchObject({ usage: 'help list' })
    expect(read('show interfaces type swp')).toMatchObject({ usage: expect.stringContaining('type') })
  })
})

describe('abbreviations', () => {
  it.each([
    ['sh ag', 'show agents', {}],
    ['sho inter swp1 sta up', 'show interfaces', { 'remote-interface': 'swp1', state: 'up' }],
    ['leaf01 sh int type bo', 'show interfaces type', { hostname: 'leaf01', bond: true }],
    ['conf ts sh ser', 'config ts show server', {}],
  ])('%s', (typed, start, args) => {
    expect(read(typed)).toEqual({ usage: expect.stringContaining(start), args })
  })

  it('a word in a value position is a value, not an abbreviation', () => {
    expect(parseArgs('show interfaces js')).toEqual({ 'remote-interface': 'js' })
    expect(parseArgs('sh show agents')).toEqual({ hostname: 'sh' })
  })

  it('an unhyphenated keyword wins over a hyphenated one', () => {
    expect(read('show interface')).toMatchObject({ usage: expect.stringContaining('show interfaces') })
    expect(read('show interface-s errors')).toMatchObject({
      usage: expect.stringContaining('show interface-stats'),
    })
    expect(read('show int between 1h and now')).toBe(
      '`int` is ambiguous: it could be intent, interface-rates, interface-stats, interface-utilization or interfaces.',
    )
  })

  it('an ambiguous abbreviation is rejected', () => {
    expect(read('show interfaces type b')).toBe('`b` is ambiguous: it could be bond or bridge.')
    expect(read('show i')).toBe('`i` is ambiguous: it could be impact, intent, interfaces, ip or ipv6.')
    expect(read('config st agent')).toBe('`st` is ambiguous: it could be start, status or stop.')
  })
})

describe('usage errors', () => {
  it.each([
    ['', 'no command given.'],
    ['decommission', '`decommission` is incomplete: expected <hostname>.'],
    ['show interfaces type', '`show interfaces type` is incomplete: expected bond, bridge or swp.'],
    ['show interfaces state', '`show interfaces state` is incomplete: expected <state>.'],
    ['show interfaces state json', 'unexpected `json` after `show interfaces state`: expected <state>.'],
    [
      'trace 00:02:00:00:00:11 from leaf01',
      'unexpected `from` after `trace 00:02:00:00:00:11`: expected vlan.',
    ],
    ['show interfaces json json', 'unexpected `json` after `show interfaces json`.'],
    ['show interfaces lo foo', 'unexpected `foo` after `show interfaces lo`.'],
    ['show vlan 4097', '`4097` is not a number from 1 to 4096.'],
    ['show vlan 0', '`0` is not a number from 1 to 4096.'],
    ['show vlan 1e3', '`1e3` is not a number from 1 to 4096.'],
    [
      'show ip addresses 10.0.0.256',
      '`10.0.0.256` is not an IP address or an IP prefix such as 10.0.0.0/24.',
    ],
    [
      'show ip addresses 10.0.0.1/255.0.255.0',
      'cannot use `10.0.0.1/255.0.255.0`: 255.0.255.0 is not a netmask. Use a prefix length, such as /24.',
    ],
    ['show macs 00:02:00:00:11', '`00:02:00:00:11` is not a MAC address such as 00:02:00:00:00:11.'],
    ['show agents --json', 'unexpected `--json` after `show agents`. Did you mean `json`?'],
    ['show agents --wtch', 'unexpected `--wtch` after `show agents`. Did you mean `--watch`?'],
    ['vesion', 'unknown command `vesion`. Did you mean `--version`?'],
    ['shwo agents', 'unknown command `shwo agents`. Did you mean `show`?'],
    ['leaf01 config ts check', '`config ts check` does not take a hostname. Omit `leaf01`.'],
    ['config add server 10.0.0.5 port 80', '`80` is not a number from 1025 to 65535.'],
    ['config ts add server', '`config ts add server` is incomplete: expected <address>.'],
    ['intefaces', 'unknown command `intefaces`. Did you mean `show interfaces`?'],
    ['foo', 'unknown command `foo`.'],
    [
      'show server',
      'unknown command `show server`. Did you mean `config show server` or `config ts show server`?',
    ],
    ['restart agent', 'unknown command `restart agent`. Did you mean `config restart agent`?'],
    ['config ts step down', 'unexpected `step` after `config ts`.'],
    ['config restart netq-agent', 'unexpected `netq-agent` after `config restart`: expected agent.'],
    [
      'add notifier silence hostname leaf01 until 2h',
      '`2h` is not a future time such as 2026-11-23T18:00:00Z.',
    ],
    ['hlep', 'unknown command `hlep`. Did you mean `help`?'],
    ['show intrefaces', 'unknown command `show intrefaces`. Did you mean `interfaces`?'],
    ['config ts shwo server', 'unexpected `shwo` after `config ts`. Did you mean `show`?'],
    [
      'show interface-stats between 2x and now',
      '`2x` is not a time: now, a relative time (90s, 30m, 2h, 1d12h or 1w), a timestamp such as 2026-11-23T15:00:00Z, or a snapshot name.',
    ],
    ['add notifier silence hostname leaf01 for 2', '`2` is not a duration: 90s, 30m, 2h, 1d12h or 1w.'],
    ['leaf01;reboot show agents', '`leaf01;reboot` is not a hostname.'],
  ])('%s', (typed, problem) => {
    expect(read(typed)).toBe(problem)
  })

  it.each([
    ['show intefaces', 'netq [<hostname>] show interfaces [<remote-interface>]'],
    ['shwo agents', 'netq [<hostname>] show agents'],
    ['confgi ts add server 10.0.0.5', 'netq config ts add server <ip-master> <ip-replica> <ip-replica>'],
    ['config ts shwo server', 'netq config ts show server [<ip>] [json]'],
    ['show interfaces type foo', 'type (bond|bridge|swp)'],
    ['config ts', 'more: netq config ts --help'],
  ])('%s: shows the closest usage lines', (typed, line) => {
    const found = findCommand(commands, split(typed))
    expect('usage' in found && found.usage.join('\n')).toContain(line)
    expect('usage' in found && found.usage.length).toBeLessThanOrEqual(7)
  })

  it('sanitizes control characters in the echoed input', () => {
    const found = findCommand(commands, ['show', 'interfaces', 'lo', 'a\u001b[2Jb'])
    expect('problem' in found && found.problem).toBe('unexpected `a?[2Jb` after `show interfaces lo`.')
  })
})

describe('completion', () => {
  it.each([
    [
      '',
      [
        'accept',
        'ack',
        'add',
        'apply',
        'change',
        'check',
        'completion',
        'config',
        'decommission',
        'del',
        'diff',
        'example',
        'export',
        'help',
        'import',
        'learn',
        'mcp',
        'query',
        'record',
        'resolve',
        'revoke',
        'set',
        'setup',
        'show',
        'silence',
        'status',
        'test',
        'trace',
        'unaccept',
        'unack',
        'unsilence',
      ],
    ],
    ['leaf01', ['change', 'check', 'diff', 'query', 'resolve', 'show', 'trace']],
    ['show interfaces', ['count', 'json', 'state', 'type']],
    ['show interfaces lo json', ['count', 'state']],
    ['show interfaces type', ['bond', 'bridge', 'swp']],
    ['sho interfaces type', ['bond', 'bridge', 'swp']],
    [
      'config ts',
      [
        'add',
        'backup',
        'cancel',
        'check',
        'del',
        'notifier',
        'renew',
        'repair',
        'reset-cluster',
        'restart',
        'restore',
        'rotate',
        'show',
        'start',
        'status',
        'step-down',
        'stop',
        'trust',
      ],
    ],
    ['show interfaces state', []],
    ['nonsense here', []],
  ])('after `%s`', (typed, expected) => {
    expect(listNextKeywords(commands, split(typed))).toEqual(expected)
  })
})

describe('the usage notation', () => {
  it.each(['show (a|b', 'show a)', 'show [', 'show ()', 'show |', ''])('rejects `%s`', (usage) => {
    expect(() => compileUsage(usage)).toThrow('malformed usage line')
  })

  it('every command starts with at least one keyword', () => {
    const words = (command: CliCommand) => compileUsage(command.usage).prefixes.at(-1)?.split(' ') ?? []
    for (const command of commands) expect(words(command).length).toBeGreaterThan(0)
  })
})
