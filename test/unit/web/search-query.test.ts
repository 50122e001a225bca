import { expect, it } from 'vitest'
import { describeQuery, listSuggestions, parseSearch } from '../../../web/pages/search/query.ts'

const describeText = (text: string) => {
  const query = parseSearch(text)
  return query.kind === 'invalid' ? query.reason : describeQuery(query)
}

it.for([
  ...['00:02:00:00:00:1A', '00-02-00-00-00-1a', '0002.0000.001a', '00020000001A'].map((text) => [
    text,
    'MAC address 00:02:00:00:00:1a',
  ]),
  [' 10.1.2.3 ', 'IP address 10.1.2.3'],
  ['10.1.2.3/24', 'IP address 10.1.2.3'],
  ['FD00:0::1', 'IP address fd00::1'],
  ['fe80::1%swp1', 'IP address fe80::1'],
  ['10.1.2.0 255.255.255.0', 'Prefix 10.1.2.0/24'],
  ['10.0.0.1/32', 'Prefix 10.0.0.1/32'],
  ['::/0', 'Prefix ::/0'],
  ['4001', 'VNI or VLAN 4001'],
  ['10010', 'VNI 10010'],
  ['VNI 4001', 'VNI 4001'],
  ['vlan 10', 'VLAN 10'],
  ['vni10', 'Host or interface vni10'],
  ['01', 'Host or interface 01'],
  ['host 4001', 'Host 4001'],
  ['leaf01 swp51', 'Interface swp51 on leaf01'],
  ['leaf01:swp51', 'Interface swp51 on leaf01'],
  ['leaf01 eth0:1', 'Interface eth0:1 on leaf01'],
  ['db1:e1', 'Interface e1 on db1'],
])('reads %s as %s', ([text, expected]) => expect(describeText(text!)).toBe(expected))

it.for([
  ['10.1.2', 'not a valid IPv4 address'],
  ['10.1.2.0/33', 'not a valid IPv4 address'],
  ['10.1.2.3:80', 'Remove the port'],
  ['127.0.0.1', 'agents do not report it'],
  ['00:02:00:00:00', 'not a valid MAC or IPv6 address'],
  ['0002.0000.00', 'not a valid MAC or IPv6 address'],
  ['vlan 4095', 'from 1 to 4094'],
  ['vni 16777216', 'from 1 to 16777215'],
  ['one two three', 'Enter one host'],
  ['<b>', 'Enter one host'],
  ['x'.repeat(129), 'at most 128 characters'],
])('refuses %s', ([text, reason]) => expect(describeText(text!)).toContain(reason))

it('suggests the text as typed, then a few matching hosts', () => {
  const hosts = ['borderleaf1', '4001', ...Array.from({ length: 1000 }, (_, i) => `leaf${1000 - i}`)]
  const suggest = (text: string) => listSuggestions(text, hosts).map(({ search }) => search)
  expect(suggest('LEA')).toEqual(['LEA', 'leaf1', 'leaf2', 'leaf3', 'leaf4', 'leaf5', 'leaf6', 'leaf7'])
  expect(suggest('Leaf100')).toEqual(['leaf100', 'leaf1000'])
  expect(suggest('border:swp1')).toEqual(['border:swp1', 'borderleaf1 swp1'])
  expect(suggest('4001')).toEqual(['4001', 'host 4001'])
})
