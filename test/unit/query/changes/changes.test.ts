import { describe, expect, it, onTestFinished } from 'vitest'
import { compactHostLog } from '../../../../src/history/ingest/compactor.ts'
import { PointInTimeReader } from '../../../../src/history/read/point-in-time-reader.ts'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { formatWarnings } from '../../../../src/protocol/messages/query-warnings.ts'
import { MAX_CHANGES_PER_RESULT } from '../../../../src/query/changes/history-range-scan.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { HOUR, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND
const session = { vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', asn: 65011, peerAsn: 65020 }
const established: Row = { ...session, state: 'established', reason: null }
const failed: Row = { ...session, state: 'failed', reason: 'Interface down' }
const port = (state: string, mtu = 9216): Row => ({
  interface: 'swp51',
  type: 'swp',
  state,
  adminState: 'up',
  vrf: 'default',
  mtu,
  members: [],
  vlans: [],
  macAddress: '44:38:39:00:00:5d',
})

/**
 * On leaf01 the MTU changes, then the link goes down and takes a BGP session with it. leaf02 loses a session.
 */
function createFixture(): HistoryFixture {
  const history = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => history.close())
  history.add(NOW - 4 * HOUR, 'leaf01', { link: port('up', 1500), bgp: established })
  history.add(NOW - 4 * HOUR, 'leaf02', { bgp: established })
  history.add(NOW - 30 * MINUTE, 'leaf01', { link: port('up') })
  history.add(NOW - 10 * MINUTE, 'leaf01', { link: port('down') })
  history.add(NOW - 10 * MINUTE + 200, 'leaf01', { bgp: failed })
  history.add(NOW - 5 * MINUTE, 'leaf02', { bgp: 'default swp51' })
  return history
}
const changes = { changes: true as const }
const between = (start: string, end: string) => ({ ...changes, 'text-time': start, 'text-endtime': end })

describe('show <table> changes', () => {
  it('lists changes newest first, with only the values that differ', async () => {
    const history = createFixture()
    const { body, warnings } = await history.query({ question: 'bgp', args: changes })
    expect(formatWarnings(warnings)).toMatch(/^PAST: changes in the last hour \(source: ts01\)\./)
    expect(body).toBe(`Matching bgp records:
Hostname    Neighbor        VRF      ASN    Peer ASN    State                                   DB State    Last Changed
----------  --------------  -------  -----  ----------  --------------------------------------  ----------  --------------
leaf02      swp51(spine01)  default  65011  65020       established                             Del         5m:0s
leaf01      swp51(spine01)  default  65011  65020       established -> failed (Interface down)  Update      9m:59s
`)
    const links = await history.query({ question: 'interfaces', args: changes })
    expect(links.body).toContain('up -> down')
    expect(links.body).toContain('MTU: 1500 -> 9216')
    expect(links.body.match(/MTU/g)).toHaveLength(1)
  })

  it('includes the complete row before and after in JSON', async () => {
    const { body } = await createFixture().query({ question: 'bgp', args: { ...changes, json: true } })
    const { bgp, truncatedResult } = JSON.parse(body)
    expect(truncatedResult).toBe(false)
    const key = { vrf: 'default', peerName: 'swp51' }
    expect(bgp).toEqual([
      {
        hostname: 'leaf02',
        ...key,
        dbState: 'Del',
        before: established,
        after: null,
        lastChanged: (NOW - 5 * MINUTE) / 1000,
      },
      {
        hostname: 'leaf01',
        ...key,
        dbState: 'Update',
        before: established,
        after: failed,
        lastChanged: (NOW - 10 * MINUTE + 200) / 1000,
      },
    ])
  })

  it.each([
    [{ question: 'bgp', args: between('1h', '6m') }, 1],
    // As in NetQ, the later time may come first.
    [{ question: 'bgp', args: between('now', '5h') }, 4],
    [{ question: 'bgp', hostname: 'leaf02', args: between('5h', 'now') }, 2],
    [{ question: 'bgp', args: { ...changes, vrf: 'red' } }, 0],
    // A change matches if the row matches the filter before or after it.
    [{ question: 'interfaces', args: { ...changes, state: 'down' } }, 1],
    [{ question: 'interfaces', args: { ...changes, 'remote-interface': 'swp5*' } }, 2],
  ])('counts the changes that match %j', async ({ args, ...request }, count) => {
    const { body } = await createFixture().query({ ...request, args: { ...args, count: true } })
    expect(body).toMatch(new RegExp(`^Count of matching \\w+ records: ${count}\n$`))
  })

  it('shows a change to a field that has no column', async () => {
    const history = createFixture()
    history.add(NOW - MINUTE, 'leaf01', { link: { ...port('down'), macAddress: '44:38:39:00:00:99' } })
    const { body } = await history.query({ question: 'interfaces', args: between('2m', 'now') })
    expect(body).toContain('mac address: 44:38:39:00:00:5d -> 44:38:39:00:00:99')
  })

  it('shows only the ports that joined the selected VLAN', async () => {
    const history = createFixture()
    const bridge = { interface: 'bridge', vlans: ['10', '20'], svis: [] }
    history.add(NOW - 50 * MINUTE, 'leaf01', { vlan: { ...bridge, ports: ['swp1 10', 'swp2 20'] } })
    history.add(NOW - 40 * MINUTE, 'leaf01', {
      vlan: { ...bridge, ports: ['swp1 10', 'swp2 20', 'swp3 20'] },
    })
    const runQuery = (vlan: string) =>
      history.query({ question: 'vlan-ports', args: { ...between('45m', 'now'), '1-4096': vlan } })
    expect((await runQuery('20')).body).toContain('+swp3')
    expect((await runQuery('10')).body).toBe('No matching vlan records found\n')
  })
})

describe('warnings about incomplete history', () => {
  const readWarnings = async (
    history: HistoryFixture,
    args: ReturnType<typeof between>,
    hostname = 'leaf*',
  ) => formatWarnings((await history.query({ question: 'bgp', hostname, args })).warnings)

  it('report the start of the history and gaps in it', async () => {
    const history = createFixture()
    expect(await readWarnings(history, between('4h', 'now'))).toBe(
      'PAST: changes from 2026-11-23T11:00:00Z to 2026-11-23T15:00:00Z (source: ts01).',
    )
    expect(await readWarnings(history, between('1d', 'now'))).toContain(
      'PAST: history on this server starts at 2026-11-23T10:00:00.000Z; earlier changes are unknown.',
    )
    history.file.metadata.addGap({ from: NOW - 2 * HOUR, until: NOW - HOUR, why: 'a backup was restored' })
    expect(await readWarnings(history, between('90m', 'now'))).toContain(
      'no history from 2026-11-23T13:00:00.000Z to 2026-11-23T14:00:00.000Z (a backup was restored)',
    )
    expect(await readWarnings(history, between('30m', 'now'))).not.toMatch(/no history|unknown/)
    await expect(readWarnings(history, between('3d', '2d'))).rejects.toThrow('No history for 2026-11-21')
  })

  it('report pruned tables and hosts, without showing pruning as a change', async () => {
    const history = createFixture()
    for (const host of ['leaf01', 'leaf02']) compactHostLog(history.file, host, NOW)
    const since = NOW - 20 * MINUTE
    history.file.metadata.setTableCutoff('bgp', since)
    history.file.metadata.setHostCutoff('leaf02', NOW - 15 * MINUTE)
    const tableWarning =
      'FORGOTTEN: history of table bgp before 2026-11-23T14:40:00Z was pruned (table retention limit).'
    const hostWarning =
      'FORGOTTEN: history of leaf02 before 2026-11-23T14:45:00Z was pruned (size limit reached; the host was among the largest).'
    const readWarnings = async (
      question: string,
      args: Readonly<Record<string, string | true>>,
      hostname = '*',
    ) => {
      const { body, warnings } = await history.query({ question, hostname, args })
      const lines = formatWarnings(warnings).split('\n')
      return { body, said: lines.filter((line) => line.startsWith('FORGOTTEN')) }
    }
    expect(await readWarnings('bgp', { ...between('5h', 'now'), count: true })).toEqual({
      body: 'Count of matching bgp records: 2\n',
      said: [tableWarning, hostWarning],
    })
    expect((await readWarnings('interfaces', between('5h', 'now'), 'leaf01')).said).toEqual([])
    expect((await readWarnings('bgp', between('10m', 'now'))).said).toEqual([])
    const difference = await readWarnings('diff', { 'text-time': '3h', 'text-endtime': 'now' })
    expect(difference.said).toEqual([tableWarning, hostWarning])
    expect(difference.body).toMatch(/^link +0 +0 +1$/m)
    expect(difference.body).not.toContain('bgp')
    const snapshot = new PointInTimeReader(history.file, NOW - HOUR)
    const { warnings } = await show({ question: 'bgp', hostname: 'leaf01', args: {} }, snapshot, NOW - HOUR)
    expect(formatWarnings(warnings)).toContain(tableWarning)
  })

  it('report that netq-history is lagging, and an unknown host', async () => {
    const history = createFixture()
    history.file.metadata.setCheckpoint({
      cursor: '0-0',
      replid: '',
      restored: '',
      tables: '',
      until: NOW - 10 * MINUTE,
    })
    expect(await readWarnings(history, between('1h', 'now'))).toContain(
      'STALE: history on this server ends 10m:0s before',
    )
    expect(await readWarnings(history, between('1h', 'now'), 'leaf99')).toContain(
      'UNKNOWN: no agent named leaf99',
    )
  })

  it('report that the result is truncated', async () => {
    const history = createFixture()
    const ports = Array.from({ length: MAX_CHANGES_PER_RESULT - 1 }, (_, i) => ({
      ...port('up'),
      interface: `swp${i + 100}`,
    }))
    const older = NOW - MINUTE
    history.add(older, 'leaf01', { link: ports })
    history.add(older + SECOND, 'leaf01', { link: port('up') })
    history.add(older + SECOND, 'leaf01', { link: port('down') })
    const { body, warnings } = await history.query({
      question: 'interfaces',
      args: { ...changes, json: true },
    })
    const { link, truncatedResult } = JSON.parse(body)
    expect([link.length, truncatedResult]).toEqual([MAX_CHANGES_PER_RESULT, true])
    expect(link[0].after.state).toBe('down')
    expect(formatWarnings(warnings)).toContain(`showing only those since ${new Date(older).toISOString()}`)
    const { body: counted } = await history.query({
      question: 'interfaces',
      args: { ...changes, count: true },
    })
    expect(counted).toBe(`Count of matching link records: ${MAX_CHANGES_PER_RESULT + 3}\n`)
  })
})

it('show changes lists all tables in time order and collapses similar changes', async () => {
  const history = createFixture()
  const route = (n: number, nexthop: string) => ({
    vrf: 'default',
    prefix: `10.0.${n}.0/24`,
    type: 'unicast',
    metric: 20,
    origin: false,
    protocol: 'bgp',
    nexthops: [nexthop],
  })
  for (let n = 0; n < 4; n++) history.add(NOW - 4 * HOUR, 'leaf01', { route: route(n, '10.9.1.1: swp51') })
  for (let n = 0; n < 4; n++) history.add(NOW - 9 * MINUTE, 'leaf01', { route: route(n, '10.9.2.1: swp52') })
  const { body } = await history.query({ question: 'changes', hostname: 'leaf01', args: {} })
  expect(body).toBe(`Matching changes records:
When    Hostname    Table    What                    Change
------  ----------  -------  ----------------------  ----------------------------------------------------
9m:0s   leaf01      route    10.0.3.0/24 and 3 more  nexthops: 10.9.1.1: swp51 -> 10.9.2.1: swp52
9m:59s  leaf01      bgp      swp51(spine01)          state: established -> failed, reason: Interface down
10m:0s  leaf01      link     swp51                   state: up -> down
30m:0s  leaf01      link     swp51                   mtu: 1500 -> 9216
`)
  const { changes } = JSON.parse((await history.query({ question: 'changes', args: { json: true } })).body)
  expect(changes).toHaveLength(8)
  const links = await history.query({ question: 'changes', args: { link: true, json: true } })
  expect(JSON.parse(links.body).changes).toMatchObject([{ table: 'link' }, { table: 'link' }])
  expect(changes[0]).toMatchObject({ hostname: 'leaf02', table: 'bgp', dbState: 'Del', after: null })
})

describe('netq diff', () => {
  const diff = (start: string, end: string, args: Readonly<Record<string, string | true>> = {}) => ({
    question: 'diff',
    args: { 'text-time': start, 'text-endtime': end, ...args },
  })

  it('compares a new node from a minute after its first report, if asked to', async () => {
    const history = createFixture()
    history.add(NOW - 10 * MINUTE, 'leaf09', { link: port('up') })
    history.add(NOW - 5 * MINUTE, 'leaf09', { link: port('down') })
    history.add(NOW - MINUTE / 2, 'leaf10', { link: port('up') })
    const read = async (args = {}) => {
      const { differences, newNodes } = JSON.parse(
        (await history.query(diff('1h', 'now', { json: true, ...args }))).body,
      )
      return [newNodes, differences.map(({ hostname, dbState }) => `${hostname} ${dbState}`)]
    }
    const [none, all] = await read()
    expect([none, all]).toEqual([[], expect.arrayContaining(['leaf09 Add', 'leaf10 Add'])])
    expect(await read({ 'skip-first-reports': true })).toEqual([
      ['leaf09', 'leaf10'],
      all.filter((text) => text !== 'leaf10 Add').map((text) => text.replace('leaf09 Add', 'leaf09 Update')),
    ])
  })

  it('lists the differences by table, ignoring changes that were reverted', async () => {
    const history = createFixture()
    history.add(NOW - 2 * MINUTE, 'leaf01', { link: port('up') })
    history.add(NOW - MINUTE, 'leaf01', { neighbor: [] })
    const { body, warnings, exit } = await history.query(diff('1h', 'now'))
    expect(formatWarnings(warnings)).toContain(
      'PAST: differences between 2026-11-23T14:00:00Z and 2026-11-23T15:00:00Z (source: ts01).',
    )
    expect(body).toBe(`Table    Added    Removed    Changed
-------  -------  ---------  ---------
link     0        0          1
bgp      0        1          1

Table    Hostname    What            Change
-------  ----------  --------------  ----------------------------------------------------
link     leaf01      swp51           mtu: 1500 -> 9216
bgp      leaf01      swp51(spine01)  state: established -> failed, reason: Interface down
bgp      leaf02      swp51(spine01)  removed: established, AS 65011, peer AS 65020
`)
    expect(exit).toBe(1)
  })

  it('exits with 0 if there are no differences, and with 3 for an unknown host', async () => {
    const history = createFixture()
    history.add(NOW - 2 * MINUTE, 'leaf01', { link: port('up') })
    expect(await history.query(diff('29m', 'now', { link: true }))).toMatchObject({
      body: 'No differences.\n',
      exit: 0,
    })
    await expect(history.query(diff('1d', 'now'))).rejects.toThrow('history on this server starts at')
    const unknownHost = { ...diff('1h', 'now'), hostname: 'leaf99' }
    expect(await history.query(unknownHost)).toMatchObject({ body: 'Nothing was compared.\n', exit: 3 })
  })

  it('exits with 2 if there are no differences but the history is incomplete', async () => {
    const history = createFixture()
    const quietRange = diff('2h', '90m', { link: true })
    expect(await history.query(quietRange)).toMatchObject({ exit: 0 })
    history.file.metadata.addGap({
      from: NOW - 3 * HOUR,
      until: NOW - 100 * MINUTE,
      why: 'a backup was restored',
    })
    expect(await history.query(quietRange)).toMatchObject({
      body: 'No differences in the available data.\n',
      exit: 2,
    })
  })

  it('starts `change` with `new` or `gone` in JSON, and with `added` or `removed` in text', async () => {
    const history = createFixture()
    history.add(NOW - MINUTE, 'leaf02', { bgp: [{ ...established, peerName: 'swp52' }] })
    const query = (args: object) =>
      history.query({ ...diff('1h', 'now', { bgp: true, ...args }), hostname: 'leaf02' })
    const { differences } = JSON.parse((await query({ json: true })).body)
    const values = 'established, AS 65011, peer AS 65020'
    expect(differences.map(({ change }: Row) => change).sort()).toEqual([`gone: ${values}`, `new: ${values}`])
    const { body } = await query({})
    expect(body).toContain(`added: ${values}`)
    expect(body).toContain(`removed: ${values}`)
  })

  it('includes each row before and after in JSON', async () => {
    const { body } = await createFixture().query({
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

describe('the show events command', () => {
  const agentWas = (status: string) => ({ status })
  const events = (args: Readonly<Record<string, string | true>> = {}, hostname?: string) => ({
    question: 'events',
    args,
    ...(hostname === undefined ? {} : { hostname }),
  })

  /** Extends the base history: leaf02 goes Rotten, a server fails, and leaf03 is decommissioned. */
  function createEventFixture(): HistoryFixture {
    const history = createFixture()
    history.observe(NOW - 4 * HOUR, 'agent', 'leaf02', 'leaf02', agentWas('Fresh'))
    history.observe(NOW - 4 * HOUR, 'cluster', '10.0.0.6', 'server 10.0.0.6', {
      status: 'ok',
      role: 'replica',
    })
    history.add(NOW - 4 * HOUR, 'leaf03', { link: port('up') })
    history.observe(NOW - 3 * MINUTE, 'agent', 'leaf02', 'leaf02', agentWas('Rotten'))
    history.observe(NOW - 2 * MINUTE, 'cluster', '10.0.0.6', 'server 10.0.0.6', {
      status: 'unreachable',
      role: 'replica',
    })
    history.write(NOW - MINUTE, 'leaf03', 0, 'X\tdecommissioned')
    return history
  }

  it('lists events as the notifier words them, newest first, before and after compaction', async () => {
    const history = createEventFixture()
    for (const isCompacted of [false, true]) {
      if (isCompacted)
        for (const host of ['leaf01', 'leaf02', 'leaf03', '10.0.0.6']) compactHostLog(history.file, host, NOW)
      const { body, warnings } = await history.query(events())
      expect(formatWarnings(warnings)).toBe(
        'PAST: changes in the last hour (source: ts01). For another time range, add for example: between 3h and 2h',
      )
      expect(body).toBe(`Matching events records:
When    Severity    Type        Message
------  ----------  ----------  ${'-'.repeat(154)}
2m:0s   ERROR       Cluster     CLUSTER: replica 10.0.0.6: status changed from ok to unreachable; \
redundancy is degraded, and writes continue only while at least one replica is connected
3m:0s   ERROR       Agent       AGENT: leaf02: status changed from Fresh to Rotten; the data shown for this host \
is stale
5m:0s   WARNING     BgpSession  BGP: leaf02 swp51: session is gone; it was established: bgpd stopped, \
or the neighbor was removed from the configuration
9m:59s  ERROR       BgpSession  BGP: leaf01 swp51: session state changed from established to failed: Interface down
10m:0s  ERROR       Link        LINK: leaf01 swp51: state changed from up to down (admin up)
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
  ] as const)('filters by %j and host %s', async (args, hostname, count) => {
    const { body } = await createEventFixture().query(events({ ...args, count: true }, hostname))
    expect(body).toBe(`Count of matching events records: ${count}\n`)
  })

  it('ignores agent and cluster rows that an agent has forged', async () => {
    const history = createEventFixture()
    history.write(
      NOW - 50 * SECOND,
      'leaf02',
      7,
      batchLineEncoders.put('agent', 'leaf02', '{"status":"Fresh"}'),
    )
    history.write(
      NOW - 40 * SECOND,
      'leaf02',
      8,
      batchLineEncoders.put('cluster', 'master', '{"master":"10.9.9.9"}'),
    )
    expect((await history.query(events({ 'text-time': '55s', 'text-endtime': 'now' }))).body).toMatch(
      /^No matching/,
    )
  })
})

it('show retention reports the start, limit and growth of each table', async () => {
  const history = createFixture()
  compactHostLog(history.file, 'leaf01', NOW)
  history.file.metadata.setLimits({ 'past-days': '60', 'past-days:link': '7', 'past-gigabytes:link': '2' })
  history.file.metadata.setTableCutoff('link', NOW - 2 * HOUR)
  const { body } = await history.query({ question: 'retention', args: {} })
  expect(body).toMatch(/^link +7d, 2 GB +2026-11-23T13:00:00Z +0\.0 MiB +0\.0 MiB$/m)
  expect(body).toMatch(/^route +60d +2026-11-23T10:00:00Z +0\.0 MiB +0\.0 MiB$/m)
  const { retention } = JSON.parse(
    (await history.query({ question: 'retention', args: { json: true } })).body,
  )
  expect(retention.find(({ table }: { table: string }) => table === 'link')).toEqual({
    table: 'link',
    days: 7,
    gigabytes: 2,
    since: (NOW - 2 * HOUR) / 1000,
    bytes: expect.any(Number),
    bytesPerDay: expect.any(Number),
  })
})

it.each(['past', 'retention', 'validation-history', 'changes'])(
  'show %s reports a stalled history rather than a stale store',
  async (question) => {
    const history = createFixture()
    history.file.metadata.setCheckpoint({ ...history.file.metadata.readCheckpoint()!, until: NOW - HOUR })
    const { warnings } = await history.query({ question, args: {} })
    expect(formatWarnings(warnings)).toMatch(
      /^STALE: history on this server ends 1h:0m:0s before .* netq-history is stopped/m,
    )
  },
)

it('show storage reports the start of the history and the disk usage by host', async () => {
  const { body, warnings } = await createFixture().query({ question: 'past', args: {} })
  expect(formatWarnings(warnings)).toMatch(
    /^PAST: history on this server starts at 2026-11-23T10:00:00Z and is retained for 30 days\. It uses 0\.\d MiB of at most [\d.]+ [GT]iB and grows by .* per day\.$/m,
  )
  expect(body).toMatch(/^leaf01 +2026-11-23T10:00:00Z +0\.0 MiB\nleaf02 /m)
  const { past: history } = JSON.parse(
    (await createFixture().query({ question: 'past', hostname: 'leaf02', args: { json: true } })).body,
  )
  expect(history).toEqual([{ hostname: 'leaf02', since: (NOW - 5 * HOUR) / 1000, bytes: expect.any(Number) }])
})
