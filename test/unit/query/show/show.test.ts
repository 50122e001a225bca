import { describe, expect, it } from 'vitest'
import { wrapText } from '../../../../src/base/text/format/wrap.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { queryWarnings } from '../../../../src/protocol/messages/query-warnings.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import {
  agent,
  FakeReader,
  HOUR,
  healthy,
  NOW,
  SECOND,
  show,
  stored,
} from '../../../support/query/fake-reader.ts'
import { captured, getLinuxTable, handwritten } from '../../../support/tables/fixtures.ts'
import { testAtScale } from '../../../support/thorough.ts'

const interfaces = getLinuxTable('link').parse([handwritten('addr'), handwritten('vlan')])
const uplinks = interfaces.filter((row) => ['swp1', 'swp2', 'swp10'].includes(String(row.interface)))

function storedRows(
  hostname: string,
  rows: readonly Row[] = uplinks,
  agentTime?: number,
  serverTime?: number,
) {
  return rows.map((row) => stored(hostname, row, agentTime, serverTime))
}

function request(overrides: Partial<QueryRequest> = {}): QueryRequest {
  return { question: 'interfaces', args: {}, ...overrides }
}

async function text(reader: FakeReader, overrides: Partial<QueryRequest> = {}, now = NOW): Promise<string> {
  const result = await show(request(overrides), reader, now)
  expect(result.type).toBe('text')
  // As on a terminal, where the warnings come first, on stderr.
  return [...result.warnings.map((warning) => `${queryWarnings.format(warning)}\n`), result.body].join('')
}

async function json(reader: FakeReader, overrides: Partial<QueryRequest> = {}, now = NOW) {
  const result = await show(request({ ...overrides, args: { ...overrides.args, json: true } }), reader, now)
  expect(result.type).toBe('json')
  const value = JSON.parse(result.body)
  expect(value.notes ?? []).toEqual(result.warnings.map(queryWarnings.toMessage))
  return value
}

const fabric = () =>
  new FakeReader([agent('leaf10'), agent('leaf2'), agent('spine01')], {
    link: [...storedRows('spine01'), ...storedRows('leaf10'), ...storedRows('leaf2')],
  })

describe('the show command', () => {
  it('sorts rows by host and interface in natural order', async () => {
    expect(await text(fabric(), { hostname: 'leaf*' })).toBe(
      [
        'Matching link records:',
        'Hostname    Interface    Type    State    VRF      Details                    Last Changed',
        '----------  -----------  ------  -------  -------  -------------------------  --------------',
        'leaf2       swp1         swp     up       default  Master: bond01, MTU: 9000  1h:0m:0s',
        'leaf2       swp2         swp     down     default  Admin: down, MTU: 1500     1h:0m:0s',
        'leaf2       swp10        swp     down     default  Master: bond01, MTU: 9000  1h:0m:0s',
        'leaf10      swp1         swp     up       default  Master: bond01, MTU: 9000  1h:0m:0s',
        'leaf10      swp2         swp     down     default  Admin: down, MTU: 1500     1h:0m:0s',
        'leaf10      swp10        swp     down     default  Master: bond01, MTU: 9000  1h:0m:0s',
        '',
      ].join('\n'),
    )
  })

  it('shows the other rows when one does not match its schema', async () => {
    const reader = new FakeReader([agent('leaf01')], {
      link: [stored('leaf01', { interface: 'swp1', members: 5, vlans: null }), ...storedRows('leaf01')],
    })
    const lines = (await text(reader)).split('\n')
    expect(lines.find((line) => line.includes('swp2'))).toContain('Admin: down, MTU: 1500')
    expect(lines.filter((line) => / \? /.test(line))).toHaveLength(1)
    expect((await json(reader)).link).toHaveLength(4)
  })

  it('warns about a row that breaks the filter, and shows the others', async () => {
    const reader = new FakeReader([agent('leaf01')], {
      vlan: [
        stored('leaf01', { interface: 'bad', vlans: 'none' }),
        stored('leaf01', { interface: 'bridge', vlans: ['10-20'], svis: [], ports: ['swp1 10'] }),
      ],
    })
    const output = await text(reader, { question: 'vlan-ports', args: { '1-4096': '10' } })
    expect(output).toMatch(/^UNREADABLE: skipped 1 invalid row from leaf01\.\n/)
    expect(output).toMatch(/\nleaf01 +bridge +10 +swp1 +no +/)
  })

  it('warns about hosts with malformed rows', async () => {
    const reader = fabric()
    expect(await text(reader)).not.toContain('UNREADABLE')
    reader.malformedRowHosts = ['leaf2', 'leaf2', 'leaf\u001b10']
    expect(await text(reader)).toMatch(
      /^UNREADABLE: skipped 2 invalid rows from leaf2, 1 invalid row from leaf\S*10\.\n/,
    )
    reader.malformedRowHosts = Array.from({ length: 9 }, (_, i) => `leaf${i}`)
    expect(await text(reader)).toMatch(/^UNREADABLE: .* from leaf4, and others from 4 more hosts\./)
  })

  it('shows and counts a host whose rows would not fit in memory at once', async () => {
    const reader = fabric()
    const before = [await text(reader), await text(reader, { args: { count: true } })]
    reader.oversizedHosts = ['leaf2']
    expect([await text(reader), await text(reader, { args: { count: true } })]).toEqual(before)
    expect(await json(reader)).toMatchObject({ truncatedResult: false })
  })

  it('reads all hosts once to resolve neighbors, and warns if some rows are missing', async () => {
    const session = (id: string, neighbor: string) => ({
      interface: 'swp1',
      daemon: 'ospfd',
      state: 'Full',
      area: '0.0.0.0',
      routerId: `10.0.0.${id}`,
      address: `10.1.0.${id}`,
      neighbors: [`10.0.0.${neighbor}`],
      neighborStates: ['Full'],
      neighborAddresses: [`10.1.0.${neighbor}`],
    })
    const reader = new FakeReader([agent('leaf01'), agent('spine01')], {
      ospf: [stored('leaf01', session('1', '2')), stored('spine01', session('2', '1'))],
    })
    const ospfQuery = { question: 'ospf', hostname: 'leaf01' } as const
    expect(await text(reader, ospfQuery)).toMatch(/^leaf01 .* Full +spine01 +swp1 /m)
    expect(reader.requestedHosts).toEqual(['leaf01', 'spine01'])
    reader.oversizedHosts = ['spine01']
    expect(await text(reader, ospfQuery)).toMatch(
      /^INCOMPLETE: .* omitted for spine01\. .*\n(.*\n)*leaf01 .* Full +10\.0\.0\.2 +- /,
    )
    expect(await json(reader, ospfQuery)).toMatchObject({
      truncatedResult: true,
      notes: [{ code: 'no-room' }],
    })
  })

  it('reads only the rows of the selected hosts', async () => {
    const reader = fabric()
    await text(reader, { hostname: 'leaf2' })
    expect(reader.requestedHosts).toEqual(['leaf2'])
  })

  it('counts the matching rows', async () => {
    expect(await text(fabric(), { args: { count: true } })).toBe('Count of matching link records: 9\n')
    expect(await json(fabric(), { args: { count: true, state: 'up' } })).toEqual({
      count: 3,
      truncatedResult: false,
    })
  })

  it('distinguishes an empty result from an unknown host', async () => {
    expect(await text(fabric(), { args: { state: 'dormant' } })).toBe('No matching link records found\n')
    expect(await text(fabric(), { args: { 'remote-interface': 'swp1*', state: 'up' } })).toContain('leaf10')
    expect(await text(fabric(), { hostname: 'leaf3' })).toBe(
      'UNKNOWN: no agent named leaf3 has ever reported to these servers.\nNo matching link records found\n',
    )
  })

  it('warns about argument values that exist nowhere, in text and JSON', async () => {
    const nothing = 'No matching link records found\n'
    expect(await text(fabric(), { args: { 'remote-interface': 'swp99' } })).toBe(
      `UNKNOWN: interface swp99 was not found on the selected hosts; known values: swp1, swp2, swp10.\n${nothing}`,
    )
    expect(await text(fabric(), { args: { state: 'upp', 'remote-interface': 'swp*' } })).toBe(
      `UNKNOWN: upp is not a valid state. Valid states: up, down, testing, dormant.\n${nothing}`,
    )
    const vrf = { question: 'ip-addresses', args: { ip: true, vrf: 'mgmtt' } } as const
    expect((await json(fabric(), vrf)).notes).toEqual([
      {
        code: 'unknown-value',
        facts: { what: 'VRF', value: 'mgmtt', instead: ['default'], more: 0 },
        sentence: 'UNKNOWN: VRF mgmtt was not found on the selected hosts; known values: default.',
      },
    ])
    expect(await text(fabric(), { question: 'ip-addresses', args: { ip: true, vrf: 'default' } })).toBe(
      'No matching address records found\n',
    )
    const bgp = new FakeReader([agent('leaf01')], {
      bgp: [stored('leaf01', { vrf: 'default', peerName: 'swp51', peerAsn: 65020 })],
    })
    expect(await text(bgp, { question: 'bgp', args: { 'bgp-session': 'swp5' } })).toContain(
      'UNKNOWN: neighbor swp5 was not found on the selected hosts; known values: swp51.\n',
    )
    expect(await text(bgp, { question: 'bgp', args: { 'bgp-session': 'swp*' } })).toMatch(/^Matching bgp/)
    // Nothing is reported as missing on hosts that have no rows yet.
    expect(await text(new FakeReader([agent('leaf01')]), { args: { 'remote-interface': 'swp1' } })).toBe(
      nothing,
    )
  })

  it('includes the displayed columns in JSON, with times in seconds', async () => {
    const result = await json(fabric(), { hostname: 'leaf2', args: { 'remote-interface': 'swp2' } })
    expect(result).toEqual({
      link: [
        {
          hostname: 'leaf2',
          ...uplinks.find((row) => row.interface === 'swp2'),
          details: 'Admin: down, MTU: 1500',
          lastChanged: (NOW - HOUR) / 1000,
        },
      ],
      truncatedResult: false,
    })
  })

  it('rejects an unknown query and an invalid argument', async () => {
    const unknown = show(request({ question: 'nonsense' }), fabric(), NOW)
    await expect(unknown).rejects.toMatchObject({ reason: { code: 'unknown-question' } })
    await expect(unknown).rejects.toThrow(
      'This server does not support the query "nonsense": the netq client and netqd are different versions',
    )
    const wrong = request({ question: 'ip-addresses', args: { ip: '10.0.0.300' } })
    await expect(show(wrong, fabric(), NOW)).rejects.toThrow('invalid IPv4 address or prefix "10.0.0.300"')
  })

  testAtScale('renders 200,000 rows from 100 hosts within seconds', async () => {
    const routes = getLinuxTable('route').parse([captured('route4'), '[]', captured('addr')])
    const hosts = Array.from({ length: 100 }, (_, i) => `leaf${i}`)
    const rows = hosts.flatMap((host) =>
      Array.from({ length: 2000 }, (_, i) =>
        stored(host, { ...routes[i % routes.length], prefix: `10.${i >> 8}.${i & 255}.0/24` }),
      ),
    )
    const reader = new FakeReader(
      hosts.map((host) => agent(host)),
      { route: rows },
    )
    const start = process.cpuUsage()
    const all = await text(reader, { question: 'ip-routes' })
    expect(all.split('\n')).toHaveLength(200_004)
    // Measure CPU time, because wall time is unreliable on a busy machine.
    expect(process.cpuUsage(start).user / 1000).toBeLessThan(15_000)
  })
})

describe('the Last Changed column', () => {
  const ages = async (skew: number, agentTime: number, serverTime: number) => {
    const reader = new FakeReader([agent('leaf01', { skew })], {
      link: storedRows('leaf01', uplinks.slice(0, 1), agentTime, serverTime),
    })
    return (await text(reader)).trimEnd().split('\n').at(-1)!.split('  ').at(-1)!.trim()
  }

  it('uses the time of the change, not of its delivery after an outage', async () => {
    expect(await ages(0, NOW - HOUR, NOW - SECOND)).toBe('1h:0m:0s')
  })

  it('case 79: is unaffected by later clock skew on the agent', async () => {
    expect(await ages(2 * HOUR, NOW - 60 * SECOND, NOW - 60 * SECOND)).toBe('1m:0s')
    expect(await ages(-2 * HOUR, NOW - 60 * SECOND, NOW - 59 * SECOND)).toBe('1m:0s')
  })
})

describe('warnings', () => {
  it('reports a stale replica and its age first', async () => {
    const stale = { ...healthy, markerTime: NOW - 850 * SECOND }
    const reader = new FakeReader(
      [agent('leaf01', { seen: NOW - 860 * SECOND })],
      { link: storedRows('leaf01') },
      stale,
    )
    const [first, second] = (await text(reader)).split('\n')
    expect(first).toContain('STALE: this data is 14m:10s old')
    expect(second).toBe('Matching link records:')
    expect(await json(reader)).toMatchObject({
      staleSeconds: 850,
      notes: [{ code: 'stale', facts: { seconds: 850 }, sentence: first }],
    })
    expect((await text(reader, { args: { count: true } })).split('\n')[0]).toBe(first)
  })

  it('reports a master without writes as such, not as a stale replica', async () => {
    const silent = { ...healthy, markerTime: NOW - 65 * SECOND, isMaster: true }
    const warning = (await text(new FakeReader([agent('leaf01')], {}, silent))).split('\n')[0]
    expect(warning).toMatch(/^NO WRITES: this server is the master but has accepted no writes for 1m:5s\. /)
    const neverWritten = { markerTime: 0, writableSince: 0, isMaster: true }
    expect(await text(new FakeReader([], {}, neverWritten))).toMatch(
      /^NO WRITES: .* has accepted no writes yet\. /,
    )
    expect(await text(new FakeReader([agent('leaf01')], {}, { ...healthy, isMaster: true }))).not.toMatch(
      /^NO/,
    )
  })

  it('does not present a server that never synced as an empty network', async () => {
    const reader = new FakeReader([], {}, { markerTime: 0, writableSince: 0 })
    expect(await text(reader)).toMatch(
      /^STALE: this server has never synced with the master,.*\nNo matching link/,
    )
    expect(await json(reader)).toMatchObject({ staleSeconds: null })
  })

  it('does not present a server without agents as an empty network', async () => {
    const replaced = new FakeReader([])
    expect(await text(replaced)).toMatch(
      /^NO AGENTS: no agent has reported to this server, .*\nNo matching link/,
    )
    expect(await text(fabric(), { args: { state: 'dormant' } })).toMatch(/^No matching link/)
  })

  it('reports that the local clock is behind', async () => {
    const reader = new FakeReader([agent('leaf01')], {}, { ...healthy, markerTime: NOW + 65 * SECOND })
    expect(await text(reader)).toContain("CLOCK: this server's clock is 1m:5s behind the master's")
  })

  it('lists the Rotten hosts, whose rows are stale', async () => {
    const rotten = ['leaf1', 'leaf2', 'leaf3', 'leaf4', 'leaf5', 'leaf6'].map((name) =>
      agent(name, { seen: NOW - 850 * SECOND }),
    )
    const reader = new FakeReader([...rotten, agent('leaf7')], { link: storedRows('leaf7') })
    expect((await text(reader)).split('\n')[0]).toBe(
      'ROTTEN: no heartbeat from leaf1 (14m:10s), leaf2 (14m:10s), leaf3 (14m:10s), leaf4 (14m:10s), leaf5 (14m:10s), ' +
        'and 1 more; the data shown is stale.',
    )
    expect(await text(reader, { hostname: 'leaf7' })).toMatch(/^Matching link records:/)
    expect(await json(reader, { hostname: 'leaf7' })).not.toHaveProperty('notes')
  })

  it('reports clock skew on agents', async () => {
    const reader = new FakeReader([agent('leaf01', { skew: 6 * SECOND }), agent('leaf02', { skew: -HOUR })])
    for (const question of ['agents', 'interfaces'])
      expect(await text(reader, { question })).toMatch(
        /^CLOCK: clock skew on leaf01 \(6s behind\), leaf02 \(1h:0m:0s ahead\)\. The times shown are adjusted for the skew/,
      )
    expect(await text(new FakeReader([agent('leaf01', { skew: 5 * SECOND })]))).not.toContain('CLOCK')
  })
})

describe('the show agents command', () => {
  const reader = new FakeReader([
    agent('leaf01'),
    agent('leaf02', { seen: NOW - HOUR }, { ntpSync: false }),
    agent('leaf03', { initialized: 0 }, { version: '', systemStart: 0, agentStart: 0 }),
  ])

  it('prints the status of each agent, with uptimes as of its last heartbeat', async () => {
    expect(await text(reader, { question: 'agents' })).toBe(
      [
        'Matching agents records:',
        'Hostname    Status    NTP Sync    Version    Sys Uptime    Agent Uptime    Reinitialize Time    Last Changed',
        '----------  --------  ----------  ---------  ------------  --------------  -------------------  --------------',
        'leaf01      Fresh     yes         0.1.0      3h:0m:0s      2h:0m:0s        2h:0m:0s             10s',
        'leaf02      Rotten    no          0.1.0      2h:0m:0s      1h:0m:0s        1h:0m:0s             1h:0m:0s',
        'leaf03      Fresh     yes         -          -             -               -                    10s',
        '',
      ].join('\n'),
    )
  })

  it('names the nodes that ignore a configuration file', async () => {
    const agents = [agent('leaf01'), agent('leaf02', {}, { configWarnings: 2 })]
    expect(await text(new FakeReader(agents), { question: 'agents' })).toMatch(/^IGNORED: .* on leaf02\. /)
  })

  it('fits 80 columns with uptimes of many days', async () => {
    const since = NOW - 210 * 24 * HOUR - 62 * 60 * SECOND - 3 * SECOND
    const old = { systemStart: since, agentStart: since }
    const body = await text(new FakeReader([agent('leaf01', { initialized: since }, old)]), {
      question: 'agents',
    })
    expect(wrapText(body, 80).split('\n').at(-2)).toMatch(
      /^leaf01 +Fresh +yes +0\.1\.0 +210d:1h:2m +210d:1h:2m +210d:1h:2m +10s$/,
    )
  })

  it('supports a host filter, count, and JSON with the status reason', async () => {
    expect(await text(reader, { question: 'agents', args: { count: true }, hostname: 'leaf0[12]' })).toBe(
      'Count of matching agents records: 2\n',
    )
    const { agents } = await json(reader, { question: 'agents', hostname: 'leaf02' })
    expect(agents).toEqual([
      {
        hostname: 'leaf02',
        status: 'Rotten',
        reason: 'no heartbeat for 1h:0m:0s',
        ntpSync: 'no',
        version: '0.1.0',
        sysUptime: (NOW - 3 * HOUR) / 1000,
        agentUptime: (NOW - 2 * HOUR) / 1000,
        reinitializeTime: (NOW - 2 * HOUR) / 1000,
        protocol: PROTOCOL_VERSION,
        skewSeconds: 0.04,
        spooledBatches: 0,
        spooledBytes: 0,
        unacknowledgedBatches: null,
        unreadable: null,
        asking: null,
        limit: null,
        labels: {},
        lastChanged: (NOW - HOUR) / 1000,
      },
    ])
  })

  it('reports hostname conflicts and the number of new hosts pending approval', async () => {
    const pendingReader = new FakeReader([agent('leaf01'), agent('constructor')])
    const since = NOW - 3 * 60 * SECOND
    const asked = NOW - 4 * SECOND
    const digest = '3f0a915cd27708ee0011223344556677889900aa'
    pendingReader.pendingAgents = [
      { hostname: 'leaf01', since, asked, digest, address: '10.0.1.1' },
      { hostname: 'new1', since, asked, digest },
      { hostname: 'new2', since, asked, digest },
      // These requests have expired.
      { hostname: 'gone1', since, asked: NOW - 61 * SECOND, digest },
      { hostname: 'constructor', since, asked: NOW - 601 * SECOND, digest },
    ]
    const { agents, notes: warnings } = await json(pendingReader, { question: 'agents' })
    expect(warnings.map((warning: { sentence: string }) => warning.sentence)).toEqual([
      'ASKING: another agent (self-reported address 10.0.1.1, fingerprint 3F0A-915C-D277-08EE) has been claiming the hostname leaf01 for 3m:0s; its data is rejected. If that node was reinstalled: netq accept agent leaf01',
      'ASKING: 2 new hosts are waiting for approval. For details: netq show enrollment',
    ])
    expect(agents).toMatchObject([
      { hostname: 'constructor', asking: null },
      {
        hostname: 'leaf01',
        asking: {
          since: since / 1000,
          lastAsked: asked / 1000,
          address: '10.0.1.1',
          fingerprint: '3F0A-915C-D277-08EE',
        },
      },
    ])
  })

  it('reports agents as Waiting, not Rotten, after a cluster outage', async () => {
    const after = { ...healthy, writableSince: NOW - 20 * SECOND }
    const waiting = new FakeReader([agent('leaf01', { seen: NOW - 600 * SECOND })], {}, after)
    expect(await text(waiting, { question: 'agents' })).toMatch(
      /^WAITING: no heartbeat from leaf01 \(10m:0s\), but the cluster has only been accepting writes again for 20s;[\s\S]*leaf01 +Waiting/,
    )
  })

  it('shows NTP sync as unknown if the kernel does not report it', async () => {
    const { ntpSync: _, ...info } = agent('leaf01').info
    expect(await text(new FakeReader([agent('leaf01', { info })]), { question: 'agents' })).toMatch(
      /Fresh +unknown/,
    )
  })
})
