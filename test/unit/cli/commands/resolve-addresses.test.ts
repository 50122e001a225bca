import { afterAll, beforeAll, expect, it } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { FakeDaemon } from '../../../support/cli/daemon.ts'
import { TestCheckout } from '../../../support/cli/program.ts'
import { agent, FakeReader, NOW, show, stored } from '../../../support/query/fake-reader.ts'

const owns = (hostname: string, on: string, address: string, vrf = 'default') =>
  stored(hostname, { address, interface: on, vrf })
const reader = new FakeReader([agent('leaf01'), agent('leaf02'), agent('spine01')], {
  address: [
    owns('leaf01', 'lo', '10.0.0.11/32'),
    owns('leaf01', 'vlan10', '10.1.10.1/24'),
    owns('leaf02', 'vlan10', '10.1.10.1/24'),
    owns('leaf02', 'vlan20', '10.1.10.1/24', 'red'),
    owns('spine01', 'swp1', 'fe80::5c/64'),
  ],
  link: [
    stored('spine01', { interface: 'swp1', macAddress: '44:38:39:00:00:5c', vrf: 'default' }),
    stored('leaf02', { interface: 'vlan20', type: 'vlan', vlans: ['20'], vrf: 'red' }),
  ],
})

let checkout: TestCheckout
let daemon: FakeDaemon
beforeAll(async () => {
  checkout = TestCheckout.create()
  daemon = await FakeDaemon.listen(resolvePaths(checkout.root).netqdSocket, async ({ body }, response) => {
    response.setHeader('content-type', 'application/json')
    const request = body as QueryRequest
    // Simulates a replica that is one minute stale.
    response.end((await show(request, reader, request.args.around ? NOW + 60_000 : NOW)).body)
  })
})
afterAll(async () => {
  await daemon.close()
  checkout.remove()
})

const resolve = (text: string, ...words: string[]) => checkout.run(['resolve', ...words], {}, text)

it.each([
  [
    '10.0.0.11 via inet6 FE80::5c dev swp51',
    '10.0.0.11 (leaf01:lo) via inet6 FE80::5c (spine01:swp1) dev swp51',
  ],
  ['src 10.1.10.1/24, and', 'src 10.1.10.1/24 (leaf01:vlan10 and 2 more), and'],
  ['fe80::5c%swp1: 44:38:39:00:00:5c', 'fe80::5c%swp1 (spine01:swp1): 44:38:39:00:00:5c (spine01:swp1)'],
  ['inet addr:10.0.0.11.', 'inet addr:10.0.0.11 (leaf01:lo).'],
])('%s', async (text, named) => {
  expect(await resolve(`${text}\n`)).toEqual({ status: 0, out: `${named}\n`, err: '' })
})

it('passes all other bytes through unchanged', async () => {
  const text =
    'é 10.0.0.9\t12:34:56 1.10.0.0.11 frr-10.0.0.11 10.0.0.111 10.0.0.11.example a::b::c\r\n\n  end'
  expect((await resolve(text)).out).toBe(text)
  const long = `${'10.0.0.9 '.repeat(30_000)}\n`.repeat(3)
  expect((await resolve(`${long}10.0.0.11`)).out).toBe(`${long}10.0.0.11 (leaf01:lo)`)
})

it.each([
  ['vrf', 'red'],
  ['vlan', '20'],
])('resolves addresses within %s %s', async (kind, name) => {
  expect((await resolve('10.1.10.1 10.0.0.11', kind, name)).out).toBe('10.1.10.1 (leaf02:vlan20) 10.0.0.11')
})

it('passes the text through and reports the error if no server responds', async () => {
  const { status, out, err } = await checkout.run(['resolve'], { NETQ_ROOT: '/nowhere' }, '10.0.0.11\n')
  expect({ status, out }).toEqual({ status: 3, out: '10.0.0.11\n' })
  expect(err).toContain('netqd on this server is not responding')
})

it('prints the warnings of the lookup', async () => {
  const { out, err } = await resolve('10.0.0.11\n', 'around', '1h')
  expect({ out, err }).toEqual({ out: '10.0.0.11 (leaf01:lo)\n', err: expect.stringMatching(/^STALE: .*\n/) })
})

it('resolves addresses given as an argument', async () => {
  const { out } = await checkout.run(['resolve', '44:38:39:00:00:5C,10.0.0.11'])
  expect(out).toMatch(/^44:38:39:00:00:5C +spine01 +swp1 +default\n10.0.0.11 +leaf01 +lo +default$/m)
})
