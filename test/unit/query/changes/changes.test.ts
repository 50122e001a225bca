import { describe, expect, it, onTestFinished } from 'vitest'
import { compactHost } from '../../../../src/history/ingest/compactor.ts'
import { SnapshotReader } from '../../../../src/history/read/snapshot-reader.ts'
import { formatWarnings } from '../../../../src/model/messages/warnings.ts'
import { batchLines } from '../../../../src/model/protocol/batch.ts'
import { MAX_CHANGES_PER_RESULT } from '../../../../src/query/changes/range.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { HOUR, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND
const session = { vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', asn: 65011, peerAsn: 65020 }
const established: Row = { ...session, state: 'established', reason: null }
const failed: Row = { ...session, state: 'failed', reason: 'Interface down' }
const port = (state: string, mtu = 9216): Row => ({
  ...{
    interface: 'swp51',
    type: 'swp',
    state,
    adminState: 'up',
    vrf: 'default',
    mtu,
    members: [],
    vlans: [],
  },
  macAddress: '44:38:39:00:00:5d',
})

/** A link that goes down and takes a BGP session along, after a change of its MTU; another host is quiet. */
function made(): HistoryFixture {
  const past = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => past.close())
  past.add(NOW - 4 * HOUR, 'leaf01', { link: port('up', 1500), bgp: established })
  past.add(NOW - 4 * HOUR, 'leaf02', { bgp: established })
  past.add(NOW - 30 * MINUTE, 'leaf01', { link: port('up') })
  past.add(NOW - 10 * MINUTE, 'leaf01', { link: port('down') })
  past.add(NOW - 10 * MINUTE + 200, 'leaf01', { bgp: failed })
  past.add(NOW - 5 * MINUTE, 'leaf02', { bgp: 'default swp51' })
  return past
}
const changes = { changes: true as const }
const between = (one: string, other: string) => ({ ...changes, 'text-time': one, 'text-endtime': other })

describe('a show with changes', () => {
  it('has the newest first, and of each only what differs', async () => {
    const past = made()
    const { body, warnings } = await past.query({ question: 'bgp', args: changes })
    expect(formatWarnings(warnings)).toMatch(/^PAST: this is what changed in the last hour, as ts01 has it\./)
    expect(body).toBe(`Matching bgp records:
Hostname    Neighbor        VRF      ASN    Peer ASN    State                                   DB State    Last Changed
----------  --------------  -------  -----  ----------  --------------------------------------  ----------  --------------
leaf02      swp51(spine01)  default  65011  65020       established                             Del         5m:0s
leaf01      swp51(spine01)  default  65011  65020       established -> failed (Interface down)  Update      9m:59s
`)
    const links = await past.query({ question: 'interfaces', args: changes })
    expect(links.body).toContain('up -> down')
    expect(links.body).toContain('MTU: 1500 -> 9216')
    expect(links.body.match(/MTU/g)).toHaveLength(1)
  })

  it('has in JSON the whole row before and after', async () => {
    const { body } = await made().query({ question: 'bgp', args: { ...changes, json: true } })
    const { bgp, truncatedResult } = JSON.parse(body)
    expect(truncatedResult).toBe(false)
    const key = { vrf: 'default', peerName: 'swp51' }
    expect(bgp).toEqual([
      {
        ...{ hostname: 'leaf02', ...key, dbState: 'Del', before: established, after: null },
        lastChanged: (NOW - 5 * MINUTE) / 1000,
      },
      {
        ...{ hostname: 'leaf01', ...key, dbState: 'Update', before: established, after: failed },
        lastChanged: (NOW - 10 * MINUTE + 200) / 1000,
      },
    ])
  })

  it.each([
    [{ question: 'bgp', args: between('1h', '6m') }, 1],
    // The more recent time may come first, as NetQ has it.
    [{ question: 'bgp', args: between('now', '5h') }, 4],
    [{ question: 'bgp', hostname: 'leaf02', args: between('5h', 'now') }, 2],
    [{ question: 'bgp', args: { ...changes, vrf: 'red' } }, 0],
    // What came to be asked for, and what ceased to be.
    [{ question: 'interfaces', args: { ...changes, state: 'down' } }, 1],
    [{ question: 'interfaces', args: { ...changes, 'remote-interface': 'swp5*' } }, 2],
  ])('counts what is asked for: %j', async ({ args, ...asked }, count) => {
    const { body } = await made().query({ ...asked, args: { ...args, count: true } })
    expect(body).toMatch(new RegExp(`^Count of matching \\w+ records: ${count}\n$`))
  })

  it('shows a change that no column has', async () => {
    const past = made()
    past.add(NOW - MINUTE, 'leaf01', { link: { ...port('down'), macAddress: '44:38:39:00:00:99' } })
    const { body } = await past.query({ question: 'interfaces', args: between('2m', 'now') })
    expect(body).toContain('mac address: 44:38:39:00:00:5d -> 44:38:39:00:00:99')
  })

  it('of the ports of a VLAN has those that came to be in it', async () => {
    const past = made()
    const bridge = { interface: 'bridge', vlans: ['10', '20'], svis: [] }
    past.add(NOW - 50 * MINUTE, 'leaf01', { vlan: { ...bridge, ports: ['swp1 10', 'swp2 20'] } })
    past.add(NOW - 40 * MINUTE, 'leaf01', { vlan: { ...bridge, ports: ['swp1 10', 'swp2 20', 'swp3 20'] } })
    const ask = (vlan: string) =>
      past.query({ question: 'vlan-ports', args: { ...between('45m', 'now'), '1-4096': vlan } })
    expect((await ask('20')).body).toContain('+swp3')
    expect((await ask('10')).body).toBe('No matching vlan records found\n')
  })
})

describe('what is not known of a while', () => {
  const told = async (past: HistoryFixture, args: ReturnType<typeof between>, hostname = 'leaf*') =>
    formatWarnings((await past.query({ question: 'bgp', hostname, args })).warnings)

  it('is said: what was before the past, and in a gap of it', async () => {
    const past = made()
    expect(await told(past, between('4h', 'now'))).toBe(
      'PAST: this is what changed between 2026-11-23T11:00:00Z and 2026-11-23T15:00:00Z, as ts01 has it.',
    )
    expect(await told(past, between('1d', 'now'))).toContain(
      'PAST: it is kept on this server since 2026-11-23T10:00:00.000Z; what changed before is not known.',
    )
    past.file.addGap({ from: NOW - 2 * HOUR, until: NOW - HOUR, why: 'a backup was restored' })
    expect(await told(past, between('90m', 'now'))).toContain(
      'is not known on this server, as a backup was restored',
    )
    expect(await told(past, between('30m', 'now'))).not.toContain('not known')
    await expect(told(past, between('3d', '2d'))).rejects.toThrow('nothing is known of 2026-11-21')
  })

  it('is said: of which table and which host less is kept, and nothing is new or different for that', async () => {
    const past = made()
    for (const host of ['leaf01', 'leaf02']) compactHost(past.file, host, NOW)
    const since = NOW - 20 * MINUTE
    past.file.setTableCutoff('bgp', since)
    past.file.setHostCutoff('leaf02', NOW - 15 * MINUTE)
    const ofTable =
      'FORGOTTEN: nothing from before 2026-11-23T14:40:00Z is kept of the table bgp, as its limit says.'
    const ofHost =
      'FORGOTTEN: nothing from before 2026-11-23T14:45:00Z is kept of leaf02, as it took most of the room.'
    const told = async (question: string, args: Readonly<Record<string, string | true>>, hostname = '*') => {
      const { body, warnings } = await past.query({ question, hostname, args })
      const said = formatWarnings(warnings).split('\n')
      return { body, said: said.filter((note) => note.startsWith('FORGOTTEN')) }
    }
    expect(await told('bgp', { ...between('5h', 'now'), count: true })).toEqual({
      body: 'Count of matching bgp records: 2\n',
      said: [ofTable, ofHost],
    })
    expect((await told('interfaces', between('5h', 'now'), 'leaf01')).said).toEqual([])
    expect((await told('bgp', between('10m', 'now'))).said).toEqual([])
    const difference = await told('diff', { 'text-time': '3h', 'text-endtime': 'now' })
    expect(difference.said).toEqual([ofTable, ofHost])
    expect(difference.body).toMatch(/^link +0 +0 +1$/m)
    expect(difference.body).not.toContain('bgp')
    const then = new SnapshotReader(past.file, NOW - HOUR)
    const { warnings } = await show({ question: 'bgp', hostname: 'leaf01', args: {} }, then, NOW - HOUR)
    expect(formatWarnings(warnings)).toContain(ofTable)
  })

  it('is said: the newest, while netq-history is behind, and of a host that nobody knows', async () => {
    const past = made()
    past.file.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: NOW - 10 * MINUTE })
    expect(await told(past, between('1h', 'now'))).toContain('STALE: this is as of 10m:0s earlier')
    expect(await told(past, between('1h', 'now'), 'leaf99')).toContain('UNKNOWN: no agent called leaf99')
  })

  it('is said: what there is no room for in one answer', async () => {
    const past = made()
    const ports = Array.from({ length: MAX_CHANGES_PER_RESULT - 1 }, (_, i) => ({
      ...port('up'),
      interface: `swp${i + 100}`,
    }))
    const older = NOW - MINUTE
    past.add(older, 'leaf01', { link: ports })
    past.add(older + SECOND, 'leaf01', { link: port('up') })
    past.add(older + SECOND, 'leaf01', { link: port('down') })
    const { body, warnings } = await past.query({ question: 'interfaces', args: { ...changes, json: true } })
    const { link, truncatedResult } = JSON.parse(body)
    expect([link.length, truncatedResult]).toEqual([MAX_CHANGES_PER_RESULT, true])
    expect(link[0].after.state).toBe('down')
    expect(formatWarnings(warnings)).toContain(
      `only what changed since ${new Date(older).toISOString()} is here`,
    )
    const { body: counted } = await past.query({ question: 'interfaces', args: { ...changes, count: true } })
    expect(counted).toBe(`Count of matching link records: ${MAX_CHANGES_PER_RESULT + 3}\n`)
  })
})

it('show changes has them of all tables, in the order in which they came, and many that are alike in one line', async () => {
  const past = made()
  const route = (n: number, nexthop: string) => ({
    ...{ vrf: 'default', prefix: `10.0.${n}.0/24`, type: 'unicast', metric: 20 },
    ...{ origin: false, protocol: 'bgp', nexthops: [nexthop] },
  })
  for (let n = 0; n < 4; n++) past.add(NOW - 4 * HOUR, 'leaf01', { route: route(n, '10.9.1.1: swp51') })
  for (let n = 0; n < 4; n++) past.add(NOW - 9 * MINUTE, 'leaf01', { route: route(n, '10.9.2.1: swp52') })
  const { body } = await past.query({ question: 'changes', hostname: 'leaf01', args: {} })
  expect(body).toBe(`Matching changes records:
When    Hostname    Table    What                    Change
------  ----------  -------  ----------------------  ----------------------------------------------------
9m:0s   leaf01      route    10.0.3.0/24 and 3 more  nexthops: 10.9.1.1: swp51 -> 10.9.2.1: swp52
9m:59s  leaf01      bgp      swp51(spine01)          state: established -> failed, reason: Interface down
10m:0s  leaf01      link     swp51                   state: up -> down
30m:0s  leaf01      link     swp51                   mtu: 1500 -> 9216
`)
  const { changes } = JSON.parse((await past.query({ question: 'changes', args: { json: true } })).body)
  expect(changes).toHaveLength(8)
  const links = await past.query({ question: 'changes', args: { link: true, json: true } })
  expect(JSON.parse(links.body).changes).toMatchObject([{ table: 'link' }, { table: 'link' }])
  expect(changes[0]).toMatchObject({ hostname: 'leaf02', table: 'bgp', dbState: 'Del', after: null })
})

describe('diff', () => {
  const diff = (one: string, other: string, args: Readonly<Record<string, string | true>> = {}) => ({
    question: 'diff',
    args: { 'text-time': one, 'text-endtime': other, ...args },
  })

  it('has what is different at the later moment, by table, and not what changed back', async () => {
    const past = made()
    past.add(NOW - 2 * MINUTE, 'leaf01', { link: port('up') })
    past.add(NOW - MINUTE, 'leaf01', { neighbor: [] })
    const { body, warnings, exit } = await past.query(diff('1h', 'now'))
    expect(formatWarnings(warnings)).toContain(
      'PAST: this is what was different on 2026-11-23T15:00:00Z from how it was on 2026-11-23T14:00:00Z, as ts01 has it.',
    )
    expect(body).toBe(`Table    Added    Removed    Changed
-------  -------  ---------  ---------
link     0        0          1
bgp      0        1          1

Table    Hostname    What            Change
-------  ----------  --------------  ----------------------------------------------------
link     leaf01      swp51           mtu: 1500 -> 9216
bgp      leaf01      swp51(spine01)  state: established -> failed, reason: Interface down
bgp      leaf02      swp51(spine01)  gone: spine01, 65011, 65020, established
`)
    expect(exit).toBe(1)
  })

  it('ends with 0 where nothing is, whatever was meanwhile, and with 3 for a host that is not known', async () => {
    const past = made()
    past.add(NOW - 2 * MINUTE, 'leaf01', { link: port('up') })
    expect(await past.query(diff('29m', 'now', { link: true }))).toMatchObject({
      body: 'Nothing is different.\n',
      exit: 0,
    })
    await expect(past.query(diff('1d', 'now'))).rejects.toThrow('The past is kept since')
    const nobody = { ...diff('1h', 'now'), hostname: 'leaf99' }
    expect(await past.query(nobody)).toMatchObject({ body: 'Nothing was compared.\n', exit: 3 })
  })

  it('ends with 2 where nothing is known to be different, and not everything is known', async () => {
    const past = made()
    const alone = diff('2h', '90m', { link: true })
    expect(await past.query(alone)).toMatchObject({ exit: 0 })
    past.file.addGap({ from: NOW - 3 * HOUR, until: NOW - 100 * MINUTE, why: 'a backup was restored' })
    expect(await past.query(alone)).toMatchObject({
      body: 'Nothing is different, as far as is known.\n',
      exit: 2,
    })
  })

  it('has in JSON each row, as it was and as it is', async () => {
    const { body } = await made().query({
      ...diff('now', '1h', { bgp: true, json: true }),
      hostname: 'leaf01',
    })
    expect(JSON.parse(body)).toMatchObject({
      tables: [{ table: 'bgp', added: 0, removed: 0, changed: 1 }],
      differences: [
        { hostname: 'leaf01', table: 'bgp', dbState: 'Update', before: established, after: failed },
      ],
      truncatedResult: false,
    })
  })
})

describe('show events', () => {
  const agentWas = (status: string) => ({ status })
  const events = (args: Readonly<Record<string, string | true>> = {}, hostname?: string) => ({
    question: 'events',
    args,
    ...(hostname === undefined ? {} : { hostname }),
  })

  /** What is made above; and the agent of leaf02 is silent, a server fails, and leaf03 is decommissioned. */
  function seen(): HistoryFixture {
    const past = made()
    past.observe(NOW - 4 * HOUR, 'agent', 'leaf02', 'leaf02', agentWas('Fresh'))
    past.observe(NOW - 4 * HOUR, 'cluster', '10.0.0.6', 'server 10.0.0.6', { status: 'ok', role: 'replica' })
    past.add(NOW - 4 * HOUR, 'leaf03', { link: port('up') })
    past.observe(NOW - 3 * MINUTE, 'agent', 'leaf02', 'leaf02', agentWas('Rotten'))
    past.observe(NOW - 2 * MINUTE, 'cluster', '10.0.0.6', 'server 10.0.0.6', {
      status: 'unreachable',
      role: 'replica',
    })
    past.write(NOW - MINUTE, 'leaf03', 0, 'X\tdecommissioned')
    return past
  }

  it('has what happened as the notifier tells it, the newest first, from the log or packed', async () => {
    const past = seen()
    for (const isPacked of [false, true]) {
      if (isPacked)
        for (const host of ['leaf01', 'leaf02', 'leaf03', '10.0.0.6']) compactHost(past.file, host, NOW)
      const { body, warnings } = await past.query(events())
      expect(formatWarnings(warnings)).toBe(
        'PAST: this is what changed in the last hour, as ts01 has it. Another while: between 3h and 2h',
      )
      expect(body).toBe(`Matching events records:
When    Severity    Type        Message
------  ----------  ----------  ${'-'.repeat(142)}
2m:0s   ERROR       Cluster     CLUSTER: replica 10.0.0.6: status changed from ok to unreachable; \
one copy less is kept current, and writes go on only while a replica is left
3m:0s   ERROR       Agent       AGENT: leaf02: status changed from Fresh to Rotten; what is shown of this host is \
from before
5m:0s   WARNING     BgpSession  BGP: leaf02 swp51: session is gone; it was established: bgpd does not run any \
more, or the neighbor was taken out of its configuration
9m:59s  ERROR       BgpSession  BGP: leaf01 swp51: session state changed from established to failed: Interface down
10m:0s  ERROR       Link        LINK: leaf01 swp51: state changed from up to down, though it is configured to be up
`)
    }
  })

  it.each([
    [{ error: true }, undefined, 4],
    [{ bgpsession: true }, undefined, 2],
    [{ cluster: true, info: true }, undefined, 1],
    [{}, 'leaf02', 2],
    [{}, '10.0.0.6', 1],
    [{ 'text-time': '4m', 'text-endtime': '150s' }, undefined, 1],
  ] as const)('has of them what is asked for: %j of %s', async (args, hostname, count) => {
    const { body } = await seen().query(events({ ...args, count: true }, hostname))
    expect(body).toBe(`Count of matching events records: ${count}\n`)
  })

  it('takes nobody at their word who writes of agents and servers without being one', async () => {
    const past = seen()
    past.write(NOW - 50 * SECOND, 'leaf02', 7, batchLines.put('agent', 'leaf02', '{"status":"Fresh"}'))
    past.write(NOW - 40 * SECOND, 'leaf02', 8, batchLines.put('cluster', 'master', '{"master":"10.9.9.9"}'))
    expect((await past.query(events({ 'text-time': '55s', 'text-endtime': 'now' }))).body).toMatch(
      /^No matching/,
    )
  })
})

it('show retention says since when each table is kept, for how long at most, and how much it grows', async () => {
  const past = made()
  compactHost(past.file, 'leaf01', NOW)
  past.file.setLimits({ 'past-days': '60', 'past-days:link': '7', 'past-gigabytes:link': '2' })
  past.file.setTableCutoff('link', NOW - 2 * HOUR)
  const { body } = await past.query({ question: 'retention', args: {} })
  expect(body).toMatch(/^link +7d, 2 GB +2026-11-23T13:00:00Z +0\.0 MiB +0\.0 MiB$/m)
  expect(body).toMatch(/^route +60d +2026-11-23T10:00:00Z +0\.0 MiB +0\.0 MiB$/m)
  const { retention } = JSON.parse((await past.query({ question: 'retention', args: { json: true } })).body)
  expect(retention.find(({ table }: { table: string }) => table === 'link')).toEqual({
    ...{ table: 'link', days: 7, gigabytes: 2, since: (NOW - 2 * HOUR) / 1000 },
    ...{ bytes: expect.any(Number), bytesPerDay: expect.any(Number) },
  })
})

it.each(['past', 'retention', 'validation-history', 'changes'])(
  'show %s says that the past has ended, and not that the store has',
  async (question) => {
    const past = made()
    past.file.setCheckpoint({ ...past.file.readCheckpoint()!, until: NOW - HOUR })
    const { warnings } = await past.query({ question, args: {} })
    expect(formatWarnings(warnings)).toMatch(
      /^STALE: this is as of 1h:0m:0s earlier, .* netq-history does not run/m,
    )
  },
)

it('show past says since when it is kept, and which hosts take the room', async () => {
  const { body, warnings } = await made().query({ question: 'past', args: {} })
  expect(formatWarnings(warnings)).toMatch(
    /^PAST: it is kept on this server since 2026-11-23T10:00:00Z, for 30 days\. It takes 0\.\d MiB, .* more a day, and may take [\d.]+ [GT]iB\.$/m,
  )
  expect(body).toMatch(/^leaf01 +2026-11-23T10:00:00Z +0\.0 MiB\nleaf02 /m)
  const { past } = JSON.parse(
    (await made().query({ question: 'past', hostname: 'leaf02', args: { json: true } })).body,
  )
  expect(past).toEqual([{ hostname: 'leaf02', since: (NOW - 5 * HOUR) / 1000, bytes: expect.any(Number) }])
})
