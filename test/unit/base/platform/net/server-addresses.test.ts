import { describe, expect, it } from 'vitest'
import { replaceFile } from '../../../../../src/base/platform/files.ts'
import {
  getBoundAddress,
  getListenAddress,
  listenOnServerAddress,
  readServerAddresses,
} from '../../../../../src/base/platform/net/server-addresses.ts'
import { resolvePaths } from '../../../../../src/base/platform/paths.ts'
import { createTempDir } from '../../../../support/agent/helpers.ts'

describe('readServerAddresses', () => {
  it('reads the defaults file, and prefers the environment', () => {
    const paths = resolvePaths(createTempDir())
    replaceFile(paths.serverDefaults, '# NAT\nNETQ_ADDRESS=203.0.113.5\nNETQ_BIND_ADDRESS="10.0.0.5"\n')
    expect(readServerAddresses(paths, {})).toEqual({ address: '203.0.113.5', bindAddress: '10.0.0.5' })
    expect(readServerAddresses(paths, { NETQ_ADDRESS: '', NETQ_BIND_ADDRESS: '0.0.0.0' })).toEqual({
      address: '203.0.113.5',
      bindAddress: '0.0.0.0',
    })
  })

  it.each([
    ['', '', '::', undefined],
    ['10.0.0.5', '', '10.0.0.5', '10.0.0.5'],
    ['203.0.113.5', '10.0.0.5', '10.0.0.5', '10.0.0.5'],
    ['203.0.113.5', '0.0.0.0', '0.0.0.0', undefined],
    ['203.0.113.5', '[::]', '::', undefined],
    ['2001:DB8:0::5', '', '2001:db8::5', '2001:db8::5'],
    ['2001:db8::5', '0.0.0.0', '::', undefined],
  ])(
    '"%s" bound to "%s" listens on %s and connects from %s',
    (NETQ_ADDRESS, NETQ_BIND_ADDRESS, ...expected) => {
      const addresses = readServerAddresses(resolvePaths(createTempDir()), {
        NETQ_ADDRESS,
        NETQ_BIND_ADDRESS,
      })
      expect([getListenAddress(addresses), getBoundAddress(addresses)]).toEqual(expected)
    },
  )

  it.each([
    ['ts01', '', 'NETQ_ADDRESS in the environment must be an IP address'],
    ['fe80::1%eth0', '', 'NETQ_ADDRESS in the environment must be an IP address'],
    ['0.0.0.0', '', 'To listen on all addresses, set NETQ_BIND_ADDRESS'],
    ['10.0.0.5', '10.0.0.5:6379', 'NETQ_BIND_ADDRESS in the environment must be an IP address'],
    ['10.0.0.5', 'fd00::5', 'must be of the same IP version as NETQ_ADDRESS (10.0.0.5)'],
  ])('rejects "%s" bound to "%s"', (NETQ_ADDRESS, NETQ_BIND_ADDRESS, message) => {
    const paths = resolvePaths(createTempDir())
    expect(() => readServerAddresses(paths, { NETQ_ADDRESS, NETQ_BIND_ADDRESS })).toThrow(message)
  })
})

it('listens on all IPv4 addresses if the kernel has no IPv6, but never instead of one address', async () => {
  const listening: string[] = []
  /** A stand-in for a kernel that was booted with ipv6.disable=1. */
  const listen = async (host: string) => {
    if (host.includes(':')) throw Object.assign(new Error('not supported'), { code: 'EAFNOSUPPORT' })
    listening.push(host)
  }
  await listenOnServerAddress({ address: undefined }, listen)
  await expect(listenOnServerAddress({ address: 'fd00::5' }, listen)).rejects.toThrow('not supported')
  expect(listening).toEqual(['0.0.0.0'])
})
