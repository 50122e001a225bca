import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { findCommand } from '../../../src/cli/parse/match.ts'
import { tables } from '../../../src/tables/index.ts'

const commands = buildCommands(tables)

function read(typed: string): unknown {
  const found = findCommand(commands, typed.split(' '))
  return 'problem' in found ? found.problem : found.args
}

it('every daemon request supports JSON output', () => {
  const without = commands.filter((entry) => 'request' in entry && !/[[|]json[\]|]/.test(entry.usage))
  expect(without.map(({ usage }) => usage)).toEqual([])
})

describe('table usage lines', () => {
  it.each([
    ['show bgp', {}],
    [
      'leaf01 show bgp swp51 vrf red json',
      { hostname: 'leaf01', 'bgp-session': 'swp51', vrf: 'red', json: true },
    ],
    ['show bgp asn 65020 count', { asn: true, 'number-asn': '65020', count: true }],
    ['show bgp 10.9.9.9', { 'bgp-session': '10.9.9.9' }],
    ['show services ntp vrf mgmt status fail', { name: 'ntp', vrf: 'mgmt', status: true, fail: true }],
    ['show services active json', { active: true, json: true }],
    ['show sensors all', { all: true }],
    ['show sensors temp coretemp-temp1 json', { temp: true, name: 'coretemp-temp1', json: true }],
    ['show sensors', '`show sensors` is incomplete: expected all, psu, temp, fan or regulator.'],
    ['show ntp out-of-sync', { 'out-of-sync': true }],
    ['show interfaces physical', {}],
    ['show interfaces physical swp1 plugged', { 'physical-port': 'swp1', plugged: true }],
    ['show interfaces physical vendor Mellanox count', { vendor: 'Mellanox', count: true }],
    ['show interfaces swp1', { 'remote-interface': 'swp1' }],
    ['show interfaces type swp state up', { swp: true, state: 'up' }],
    ['show inventory brief', {}],
    ['show mlag', {}],
    ['leaf01 show clag json', { hostname: 'leaf01', json: true }],
    ['show vlan 10', { '1-4096': '10' }],
    [
      'leaf01 show macs egress-port swp1 vlan 10',
      { hostname: 'leaf01', 'egress-port': 'swp1', vlan: true, '1-4096': '10' },
    ],
    ['show inventory disk vendor ata json', { vendor: 'ata', json: true }],
    ['show inventory license status missing', { status: true, missing: true }],
    ['show interfaces type ipvlan state up', { kind: 'ipvlan', state: 'up' }],
    ['sho serv', {}],
    ['sh se', '`se` is ambiguous: it could be sensors or services.'],
  ])('%s', (typed, args) => {
    expect(read(typed)).toEqual(args)
  })
})
