import { expect, it, onTestFinished } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { parseTimeRange } from '../../../../src/query/core/time-range.ts'
import { getRestRoutes, parseRestParams } from '../../../../src/query/rest/routes.ts'
import { tables } from '../../../../src/tables/index.ts'
import { HOUR, NOW, SECOND } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const commands = buildCommands(tables)
const session = (peerName: string, state: string) => ({ vrf: 'default', peerName, asn: 1, peerAsn: 2, state })
const neighbor = (n: number, mac = n) => ({
  ipAddress: `10.1.0.${n}`,
  interface: 'br0',
  macAddress: `02:00:00:00:00:0${mac}`,
  vrf: 'default',
  remote: false,
})
const route = (prefix: string, type: string, protocol: string, nexthops: string[]) => ({
  vrf: 'default',
  prefix,
  type,
  metric: 0,
  origin: false,
  protocol,
  nexthops,
})

/** Runs a command line a minute after a session failed, routes were added and ARP entries changed. */
async function run(line: string, otherHost?: string) {
  const history = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => history.close())
  const bgp = [session('swp1', 'established'), session('swp2', 'established')]
  history.add(NOW - 2 * HOUR, 'leaf01', { bgp, neighbor: [neighbor(1), neighbor(2)] })
  if (otherHost) history.add(NOW - 2 * HOUR, otherHost, { bgp })
  history.add(NOW - 70 * SECOND, 'leaf01', { neighbor: '10.1.0.2 br0' })
  history.add(NOW - 60 * SECOND, 'leaf01', {
    bgp: session('swp2', 'failed'),
    neighbor: [neighbor(1, 9), neighbor(3)],
    route: [route('10.0.0.4/32', 'unicast', 'bgp', ['swp1']), route('10.0.0.5/32', 'blackhole', 'boot', [])],
  })
  const found = findCommand(commands, line.split(' '))
  if (!('command' in found && 'request' in found.command)) throw new Error(JSON.stringify(found))
  return history.query(
    found.command.request(found.args).body as QueryRequest,
    history.history.openAt(NOW, NOW),
  )
}

it.each(['diff 5m', 'diff 5m leaf01', 'leaf01 diff 14:55', 'diff 5m now leaf01'])(
  'folds aging in %s',
  async (line) => {
    const { body } = await run(line)
    expect(body.slice(body.indexOf('\n\n') + 2)).toBe(`\
Table     Hostname    What          Change
--------  ----------  ------------  ---------------------------------------------------
route     leaf01      10.0.0.4/32   added: via swp1 (bgp)
route     leaf01      10.0.0.5/32   added: blackhole (static)
neighbor  leaf01      10.1.0.1 br0  mac address: 02:00:00:00:00:01 -> 02:00:00:00:00:09
bgp       leaf01      swp2          state: established -> failed

Not shown: 2 ARP, NDP or MAC entries learned or aged out. To list them, add: aging
`)
  },
)

it.each(['diff 5m aging', 'diff 5m neighbor', 'diff 5m json'])('lists aging in %s', async (line) => {
  expect((await run(line)).body).toContain('10.1.0.3')
})

it('warns if the table of a diff is also the name of a host', async () => {
  const readCodes = async (line: string, host?: string) =>
    JSON.parse((await run(`${line} json`, host)).body).notes.map(({ code }: { code: string }) => code)
  expect(await readCodes('diff 5m now wireguard', 'wireguard')).toContain('table-is-host')
  expect(await readCodes('diff 5m now wireguard')).not.toContain('table-is-host')
  expect(await readCodes('leaf01 diff 5m now wireguard', 'wireguard')).not.toContain('table-is-host')
})

it('excludes tables from a diff, and from its exit status', async () => {
  expect((await run('diff 5m exclude route')).body).not.toContain('route')
  expect(await run('diff 5m exclude route,neighbor,bgp')).toMatchObject({
    body: 'No differences.\n',
    exit: 0,
  })
  await expect(run('diff 5m exclude routes')).rejects.toThrow('Unknown table routes')
  await expect(run('diff 5m leaf99')).rejects.toThrow('Invalid time "leaf99"')
})

it('filters BGP sessions by state', async () => {
  const { body } = await run('show bgp state failed')
  expect(body.match(/swp\d/g)).toEqual(['swp2'])
})

it('filters events by severity and time of day, and prints timestamps', async () => {
  const { body } = await run('show events severity error between 14:58 and 15:30 absolute')
  expect(body).toMatch(/^2026-11-23T14:59:00.000Z +ERROR +BgpSession/m)
  expect((await run('show events severity critical')).body).not.toContain('BgpSession')
})

it.each([
  ['14:00', '16:00', -1, 1],
  ['16:00', '14:00', -1, 1],
  ['23:00', '01:00', -16, -14],
  ['23:00', 'now', -16, 0],
  ['2026-11-23T15:00:00+0100', 'now', -1, 0],
])('at 15:00, reads the range between %s and %s', (start, end, from, to) => {
  const range = parseTimeRange({ args: { 'text-time': start, 'text-endtime': end } }, NOW)
  expect(range).toEqual({ from: NOW + from * HOUR, to: NOW + to * HOUR })
})

it.each([
  ['diff', 'text-time=5m&text-endtime=now&hostname=leaf01&exclude=mac', { 'text-time': '5m', tables: 'mac' }],
  ['bgp', 'state=failed', { failed: true }],
  ['events', 'severity=error', { error: true }],
  ['check-all', 'explain=true', { explain: true }],
])('accepts /api/v1/%s?%s', (name, query, args) => {
  expect(parseRestParams(getRestRoutes().get(name)!, new URLSearchParams(query)).args).toMatchObject(args)
})
