import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand, formatUsageProblem, toSentence } from '../../../../src/cli/parse/match.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
const find = (line: string) => findCommand(commands, line.split(' '))
const explain = (line: string) => formatUsageProblem(find(line))

const SAMPLE_VALUES = { hostname: 'leaf01', ip: '10.0.0.1', span: '1h', 'change-name': 'upgrade' }

describe('the vocabulary of another tool', () => {
  it.each([
    ['show health', 'status'],
    ['check health', 'status'],
    ['show logs', 'show events'],
    ['leaf01 show logging', 'leaf01 show events'],
    ['show log messages leaf01', 'leaf01 show events'],
    ['mute leaf01 1h', 'silence leaf01 for 1h'],
    ['silence add leaf01', 'silence leaf01 for <span>'],
    ['silence list', 'show silences'],
    ['unmute leaf01', 'unsilence leaf01'],
    ['acknowledge 12', 'ack alert 12'],
    ['find 172.16.10.101', 'resolve 172.16.10.101'],
    ['where is 44:38:39:00:00:01', 'resolve 44:38:39:00:00:01'],
    ['10.0.0.1', 'resolve 10.0.0.1'],
    ['ping leaf02', 'trace leaf02 from <hostname>'],
    ['ping -c 3 10.0.0.1 from leaf01', 'trace 10.0.0.1 from leaf01'],
    ['approve leaf05', 'accept agent leaf05'],
    ['add slack', 'add channel --help'],
    ['show integrations', 'show channels'],
    ['show config leaf01', 'leaf01 show running-config'],
    ['show system commit', 'show changes'],
    ['show version', 'show inventory os'],
    ['version', '--version'],
    ['show chassis alarms', 'show alerts'],
    ['show chassis hardware', 'show inventory brief'],
    ['show environment', 'show sensors all'],
    ['show processes cpu', 'show resource-util'],
    ['show clock', 'show ntp'],
    ['show cdp neighbors', 'show lldp'],
    ['show spanning-tree', 'show stp topology'],
    ['show vpc', 'show mlag'],
    ['show lacp swp1', 'show interfaces type bond'],
    ['show vrf', 'show interfaces type vrf'],
    ['show nve peers', 'show vxlan'],
    ['show standby', 'show vrrp'],
    ['show ip access-lists', 'show filters'],
    ['show users', 'show audit'],
    ['clear counters', 'show interface-stats'],
    ['conf t', 'change begin <change-name>'],
    ['ip link', 'show interfaces'],
    ['ip a', 'show ip addresses'],
    ['netstat -rn', 'show ip routes'],
    ['arp -a', 'show ip neighbors'],
    ['bridge fdb', 'show macs'],
    ['ss -t', 'show sockets'],
    ['ethtool swp1', 'show interfaces physical'],
    ['systemctl status', 'show services'],
    ['targets', 'show agents'],
  ])('%s leads to: netq %s', (typed, meant) => {
    const found = find(typed)
    expect(found.usage).toContain(`netq ${meant}`)
    expect(toSentence(found)).toContain(`netq ${meant}`)
    expect(toSentence({ ...found, problem: `${found.problem} Reworded.` })).toContain(`netq ${meant}`)
    const invalid = found.usage
      .map((line) => line.slice('netq '.length).replace(/<([\w-]+)>/g, (_, name) => SAMPLE_VALUES[name]))
      .filter((line) => !line.includes('--') && 'problem' in find(line))
    expect(invalid).toEqual([])
  })

  it.each([
    ['config', '`config` is incomplete'],
    ['diff', '`diff` is incomplete'],
    ['monitor show bgpp', 'Did you mean `bgp`?'],
  ])("does not hide netq's own error for %s", (typed, problem) => {
    expect(explain(typed)).toContain(problem)
  })

  it.each(['mute', 'find', 'health', 'logs', 'monitor'])('leaves %s a valid hostname', (host) => {
    expect(find(`${host} show bgp`).args).toEqual({ hostname: host })
  })

  it('puts no shell syntax into a command to copy', () => {
    expect(find('mute a1;reboot $(id)').usage).toEqual(['netq silence <hostname> for <span>'])
  })
})

describe('a word that is misplaced or missing', () => {
  it.each([
    ['show running-config leaf01', 'leaf01 show running-config'],
    ['check bgp leaf01 json', 'leaf01 check bgp json'],
    ['show leaf01 bgp', 'leaf01 show bgp'],
    ['show bgp host leaf01', 'leaf01 show bgp'],
    ['show interfaces swp1 leaf01', 'leaf01 show interfaces swp1'],
    ['show node leaf01', 'leaf01 show node'],
    ['leaf01 bgp', 'leaf01 show bgp'],
    ['show route 10.0.0.1', 'show ip route 10.0.0.1'],
    ['show route fd00::1', 'show ipv6 route fd00::1'],
    ['silence leaf01 1h', 'silence leaf01 for 1h'],
    ['ack 12', 'ack alert 12'],
    ['trace from leaf01 to 10.0.0.1', 'trace 10.0.0.1 from leaf01'],
    ['trace leaf01 to 10.0.0.1', 'trace 10.0.0.1 from leaf01'],
  ])('%s leads to: %s', (typed, meant) => {
    expect(explain(typed)).toContain(`Did you mean \`${meant}\`?`)
    expect(find(meant)).toHaveProperty('command')
  })

  it.each(['show bgp swp1 swp2', 'show agents jsno', 'show macs aabb.ccdd.ee0'])(
    'is not taken for a hostname in %s',
    (typed) => expect(find(typed).problem).not.toContain('hostname'),
  )
})

it.each([
  ['foo bar', []],
  ['show foo', ['For what can follow, run: netq show --help']],
  [
    'show heartbeat',
    [expect.stringContaining('show agents ['), 'For what can follow, run: netq show --help'],
  ],
])('%s lists no unrelated commands', (typed, usage) => {
  expect(find(typed).usage).toEqual(usage)
})
