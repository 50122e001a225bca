import { expect, it } from 'vitest'
import { linuxRulesetTable } from '../../../../src/collect/linux/filter/ruleset.ts'
import { linuxForwardingTable } from '../../../../src/collect/linux/l3/forwarding.ts'

it('reports the elements of ipsets, unless they expire or packets add them', () => {
  const saved = `create nets hash:net family inet hashsize 1024 maxelem 65536
add nets 10.1.0.0/16 nomatch
add nets 10.0.0.0/8
create services hash:ip,port family inet6 hashsize 1024 maxelem 65536 counters comment
add services fd00::1,udp:53 packets 0 bytes 0 comment "a nomatch"
create masked hash:ip family inet hashsize 1024 maxelem 65536 netmask 24
add masked 1.2.3.0
create banned hash:ip family inet hashsize 1024 maxelem 65536 timeout 600
add banned 1.1.1.1 timeout 598
create seen hash:ip family inet hashsize 1024 maxelem 65536
`
  const rules = '# iptables-save\n*filter\n:INPUT ACCEPT [0:0]\n[0:0] -A INPUT -j SET --add-set seen src\n'
  const sets = linuxRulesetTable.parse(['', rules, saved]).filter(({ kind }) => kind === 'ipset')
  expect(sets.map(({ name, family, tableName, entries }) => [name, family, tableName, entries])).toEqual([
    ['banned', 'ip', 'hash:ip', null],
    ['masked', 'ip', 'hash:ip', ['1.2.3.0/24']],
    ['seen', 'ip', 'hash:ip', null],
    ['nets', 'ip', 'hash:net', ['10.0.0.0/8', '10.1.0.0/16 nomatch']],
    ['services', 'ip6', 'hash:ip,port', ['fd00::1,udp:53']],
  ])
})

it('gives a chain of the bridge family its own hook and priority', () => {
  const listing =
    'table bridge fw {\n\tchain c {\n\t\ttype filter hook forward priority filter; policy drop;\n\t}\n}\n'
  expect(linuxRulesetTable.parse([listing, ''])).toMatchObject([{ hook: 'bridge-forward', priority: -200 }])
})

it('reports which bridged frames pass the IP chains', () => {
  const linkinfo = { info_kind: 'bridge', info_data: { nf_call_iptables: 0, nf_call_ip6tables: 1 } }
  const links = JSON.stringify([{ ifindex: 2, ifname: 'br0', flags: [], linkinfo }])
  const read = (sysctls: string) => linuxForwardingTable.parse([links, sysctls])[0]!.bridgeNetfilter
  const toSysctls = (value: number) =>
    `net/bridge/bridge-nf-call-iptables = ${value}\nnet/bridge/bridge-nf-call-ip6tables = 0\n`
  expect([read(''), read(toSysctls(0)), read(toSysctls(1))]).toEqual([[], ['ip6'], ['ip', 'ip6']])
})
