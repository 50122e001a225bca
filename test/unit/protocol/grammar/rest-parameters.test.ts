import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { deriveRestParameters } from '../../../../src/protocol/grammar/rest-parameters.ts'
import { listQuerySpecs } from '../../../../src/protocol/query/specs.ts'
import { tables } from '../../../../src/tables/index.ts'

const lines = new Map(listQuerySpecs(tables).map((line) => [line.name, line]))
const parameters = (queryName: string) => deriveRestParameters(lines.get(queryName)!.usage, ['json'])
const read = (queryName: string, query: string) =>
  parameters(queryName).toArguments(new Map(new URLSearchParams(query)))
const commands = buildCommands(tables)

/** Parses a command line and returns its arguments. */
function typed(words: string) {
  const found = findCommand(commands, words.split(' '))
  if ('problem' in found) throw new Error(found.problem)
  return found.args
}

describe('REST parameters map to the arguments of the equivalent command', () => {
  it.each([
    ['agents', 'count=true', 'show agents count json'],
    ['interfaces', '', 'show interfaces json'],
    ['interfaces', 'state=up&remote-interface=swp1', 'show interfaces swp1 state up json'],
    ['interfaces', 'count=false', 'show interfaces json'],
    ['interfaces-type', 'type=swp', 'show interfaces type swp json'],
    ['interfaces-type', 'type=ipip', 'show interfaces type ipip json'],
    ['interfaces-physical', 'physical-port=swp1&plugged=true', 'show interfaces physical swp1 plugged json'],
    ['interfaces-physical', 'vendor=Mellanox', 'show interfaces physical vendor Mellanox json'],
    ['ip-addresses', 'ip=10.0.0.0/24&vrf=red', 'show ip addresses 10.0.0.0/24 vrf red json'],
    ['ipv6-routes', 'ip=fd00::1&origin=true', 'show ipv6 routes fd00::1 origin json'],
    ['bgp', 'bgp-session=swp51&vrf=red', 'show bgp swp51 vrf red json'],
    ['bgp', 'asn=65020', 'show bgp asn 65020 json'],
    ['macs', 'mac=00:02:00:00:00:11&vlan=10', 'show macs 00:02:00:00:00:11 vlan 10 json'],
    ['services', 'name=ntp&status=fail', 'show services ntp status fail json'],
    ['services', 'active=true', 'show services active json'],
    ['sensors', 'kind=temp&name=coretemp-temp1', 'show sensors temp coretemp-temp1 json'],
    ['ntp', 'out-of-sync=true', 'show ntp out-of-sync json'],
    [
      'check-bgp',
      'include=0,2-4&hostnames=leaf01,leaf02',
      'check bgp include 0,2-4 hostnames leaf01,leaf02 json',
    ],
    ['interface-stats', 'between=1h&and=now', 'show interface-stats between 1h and now json'],
    ['interface-stats', 'interface=swp1&errors=true', 'show interface-stats swp1 errors json'],
    ['trace', 'ip=10.0.0.9&from=leaf01&vrf=red', 'trace 10.0.0.9 from leaf01 vrf red json'],
    [
      'trace',
      'mac=00:02:00:00:00:11&vlan=10&from=10.0.0.1&bidir=true',
      'trace 00:02:00:00:00:11 vlan 10 from 10.0.0.1 bidir json',
    ],
  ])('%s?%s is `%s`', (queryName, query, words) => {
    expect(read(queryName, query)).toEqual(typed(words))
  })

  it('every value of every usage line has a parameter', () => {
    for (const line of lines.values()) {
      const named = parameters(line.name).list.flatMap(({ name, values, choices }) => [
        name,
        ...values,
        ...choices,
      ])
      for (const [, optional = ''] of line.usage.matchAll(/<([^>]+)>|\[(?:[a-z]+)\]/g))
        if (optional !== '') expect(named).toContain(optional)
    }
  })
})

describe('invalid parameters are rejected with a message', () => {
  it.each([
    ['agents', 'color=red', 'Unknown parameter "color". Valid parameters: around, count.'],
    ['agents', 'json=true', 'Unknown parameter "json". Valid parameters: around, count.'],
    ['agents', 'count=yes', 'Parameter count must be true or false.'],
    ['interfaces-type', '', 'Missing required parameter type: '],
    ['sensors', '', 'Missing required parameter kind: all, psu, temp, fan, regulator.'],
    ['macs', 'vlan=5000', 'Parameter vlan must be a number from 1 to 4096.'],
    ['macs', 'mac=swp1', 'Parameter mac must be a MAC address such as 00:02:00:00:00:11.'],
    ['ip-routes', 'ip=10.0.0.300', 'Parameter ip must be an IP address or an IP prefix'],
    ['bgp', 'vrf=', 'Parameter vrf must not be empty or start with a dash.'],
    ['bgp', 'bgp-session=swp1&asn=65020', 'Invalid combination of parameters. Usage: `show bgp'],
    ['check-bgp', 'include=0&exclude=1', 'Invalid combination of parameters'],
    ['check-bgp', 'include=first', 'Parameter include must be a list of test numbers such as 0,2-4.'],
    ['interface-stats', 'between=1h', 'Invalid combination of parameters'],
    // This value would be parsed as an address, not as an interface name.
    ['ip-addresses', 'remote-interface=10.0.0.1', 'Invalid combination of parameters'],
  ])('%s?%s', (queryName, query, message) => {
    expect(() => read(queryName, query)).toThrow(message)
  })
})
