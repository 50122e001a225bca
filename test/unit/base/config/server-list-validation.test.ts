import { describe, expect, it } from 'vitest'
import { validateServerList } from '../../../../src/base/config/server-list-validation.ts'

const ts = 'Nothing was changed. Usage: netq config ts add server <ip-master> <ip-replica> <ip-replica>'
const agent =
  'Nothing was changed. Usage: netq config add server <ip>, ' +
  'or for a cluster: netq config add server <ip> <ip> <ip>'

describe('validateServerList', () => {
  it('accepts three addresses and keeps their order', () => {
    const addresses = ['10.0.0.6', '10.0.0.5', '127.0.0.7']
    expect(validateServerList(addresses)).toEqual({ addresses })
    expect(validateServerList(addresses, 'agent')).toEqual({ addresses })
  })

  it('accepts a single address for an agent', () => {
    expect(validateServerList(['10.0.0.5'], 'agent')).toEqual({ addresses: ['10.0.0.5'] })
  })

  it('returns IPv6 addresses in the spelling that Redis reports, and IPv4-mapped ones as IPv4', () => {
    expect(validateServerList(['2001:DB8:0:0::5', '[2001:0db8::6]', '2001:db8::1:1:1:1:7'])).toEqual({
      addresses: ['2001:db8::5', '2001:db8::6', '2001:db8:0:1:1:1:1:7'],
    })
    expect(validateServerList(['::ffff:10.0.0.5', '::FFFF:a00:6', '10.0.0.7'])).toEqual({
      addresses: ['10.0.0.5', '10.0.0.6', '10.0.0.7'],
    })
  })

  it.each([
    ['fd00::5 fd00::6 FD00:0::5', 'fd00::5 is listed twice'],
    ['10.0.0.5 10.0.0.6 fd00::7', '10.0.0.5 is an IPv4 address and fd00::7 is an IPv6 address: all servers'],
    ['fd00::5 fd00::6 fe80::7%eth0', 'fe80::7%eth0 is a link-local address'],
    ['fd00::5 fd00::6 fd00::7%eth0', 'fd00::7%eth0 has a zone'],
    ['fd00::5 fd00::6 FF02::1', 'ff02::1 is a multicast address'],
    ['fd00::5 fd00::6 0::0', ':: is not a valid server address'],
    ['fd00::5 fd00::6 ::ffff:224.0.0.1', '224.0.0.1 is a multicast address'],
    ['fd00::5 fd00::6 [fd00::7]:6379', '[fd00::7]:6379 is not a plain IPv6 address: remove the port'],
    ['fd00::5 fd00::6 fd00::7/64', 'fd00::7/64 is not a plain IPv6 address'],
    ['fd00::5 fd00::6 fd00::7::1', 'fd00::7::1 is not a valid IPv6 address'],
    ['', '0 addresses were given, but a cluster needs exactly three: the master first, then both replicas.'],
    [
      '10.0.0.5',
      '1 address was given, but a cluster needs exactly three: the master first, then both replicas.',
    ],
    ['10.0.0.5 10.0.0.6', '2 addresses were given, but a cluster needs exactly three'],
    ['10.0.0.5 10.0.0.6 10.0.0.7 10.0.0.8', '4 addresses were given, but a cluster needs exactly three'],
    ['10.0.0.5 10.0.0.6 10.0.0.5', '10.0.0.5 is listed twice: each server needs a different address.'],
    ['ts01 ts02 ts03', 'ts01 is not an IP address. You cannot use DNS names here.'],
    [
      '10.0.0.5 10.0.0.6 ts03.example.net',
      'ts03.example.net is not an IP address. You cannot use DNS names here.',
    ],
    ['10.0.0.5 10.0.0.6 fe80::1', 'fe80::1 is a link-local address: use a global or unique local address.'],
    ['10.0.0.5 10.0.0.6 10.0.0.256', '10.0.0.256 is not an IPv4 address (four numbers from 0 to 255).'],
    ['10.0.0.5 10.0.0.6 10.0.7', '10.0.7 is not an IPv4 address (four numbers from 0 to 255).'],
    ['10.0.0.5 10.0.0.6 010.0.0.7', '010.0.0.7 is not an IPv4 address (four numbers from 0 to 255).'],
    [
      '10.0.0.5 10.0.0.6 10.0.0.7/24',
      '10.0.0.7/24 is not a plain IPv4 address: remove the port or prefix length.',
    ],
    [
      '10.0.0.5:6379 10.0.0.6 10.0.0.7',
      '10.0.0.5:6379 is not a plain IPv4 address: remove the port or prefix length.',
    ],
    [
      '10.0.0.5,10.0.0.6,10.0.0.7',
      '10.0.0.5,10.0.0.6,10.0.0.7 contains a comma: separate the addresses with spaces.',
    ],
    ['0.0.0.0 10.0.0.6 10.0.0.7', '0.0.0.0 is not a valid server address.'],
    ['224.0.0.1 10.0.0.6 10.0.0.7', '224.0.0.1 is a multicast address, not a server address.'],
    ['255.255.255.255 10.0.0.6 10.0.0.7', '255.255.255.255 is the broadcast address, not a server address.'],
    ['240.0.0.1 10.0.0.6 10.0.0.7', '240.0.0.1 is a reserved address, not a server address.'],
  ])('rejects "%s"', (input, message) => {
    const result = validateServerList(input.split(' ').filter(Boolean))
    expect(result).toEqual({ problem: expect.stringContaining(message) })
    expect(result).toEqual({ problem: expect.stringContaining(`. ${ts}`) })
  })

  it('rejects two addresses for an agent', () => {
    expect(validateServerList(['10.0.0.5', '10.0.0.6'], 'agent')).toEqual({
      problem: `2 addresses were given, but an agent needs either one server or all three servers of a cluster. ${agent}`,
    })
  })
})
