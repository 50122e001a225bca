import { buffer } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { ResponseMemoryBudget } from '../../../../src/http/response-memory-budget.ts'
import { listNetworkMetrics } from '../../../../src/query/metrics/catalog.ts'
import { MetricsEndpoint } from '../../../../src/query/metrics/endpoint.ts'
import { COLLECTORS } from '../../../../src/query/metrics/metric-set.ts'
import { scrapeStore } from '../../../../src/query/metrics/scrape.ts'
import type { TokenScope } from '../../../../src/settings/api-tokens/scopes.ts'
import { READER_USER } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import type { StoreHandle } from '../../../../src/store/client/local-connection.ts'
import { buildAlertAcceptance } from '../../../support/acceptances.ts'
import { connect } from '../../../support/connection.ts'
import { MetricsNetwork } from '../../../support/metrics-network.ts'
import { startStore } from '../../../support/redis.ts'
import { openRest, TestQueryServer } from '../../../support/rest.ts'

const FAKE_TOKENS: Record<string, { scopes?: TokenScope[] }> = {
  all: {},
  metrics: { scopes: ['metrics'] },
  show: { scopes: ['show'] },
}

const ALL_COLLECTORS = `?${COLLECTORS.map((name) => `collect[]=${name}`).join('&')}`

let store: Awaited<ReturnType<typeof startStore>>
let reader: StoreHandle
let server: TestQueryServer
let network: MetricsNetwork

beforeAll(async () => {
  store = await startStore()
  const login = { username: READER_USER, password: store.secrets.reader }
  const redis = await connect({ path: store.paths.redisSocket, login })
  reader = { redis, keys: buildStoreKeys(store.secrets.prefix) }
  network = new MetricsNetwork({ ...reader, redis: store.admin })
  server = new TestQueryServer({
    show: () => Promise.reject(new Error('not expected to be called')),
    token: async (name) => FAKE_TOKENS[name] && { name, ...FAKE_TOKENS[name] },
    metrics: new MetricsEndpoint((request) => scrapeStore(reader, request), new ResponseMemoryBudget()),
  })
  await server.open()
})
afterAll(async () => {
  await server.close()
  reader.redis.disconnect()
  await store.stop()
})

const setMasterHeartbeat = (time: number) => store.admin.hset(reader.keys.cluster, 'marker-time', time)
const putValidation = (at: number) => {
  const result = { check: 'mtu', every: 3_600_000, verdict: 'passed', at, judged: 2, failed: 0, unknown: 0 }
  return network.putObservation('verdict validation mtu', result, 'cluster-verdicts')
}

beforeEach(async () => {
  await store.admin.flushall()
  for (const hostname of ['leaf01', 'leaf02']) await network.addHost(hostname)
  await network.putAlertingStatus()
  await network.putAlert('1', 'firing')
  await putValidation(Date.now())
  await setMasterHeartbeat(Date.now() + 1000)
})

/** Returns the samples whose line matches. */
async function scrape(pattern = /./, query = ''): Promise<string[]> {
  const { status, body } = await server.get(`/metrics${query}`, { token: 'metrics' })
  expect(status, body).toBe(200)
  return body.split('\n').filter((line) => line.startsWith('netq_') && pattern.test(line))
}

const toNames = (lines: readonly string[]) => [...new Set(lines.map((line) => /^\w+/.exec(line)![0]))].sort()

describe('access', () => {
  it('needs a token with the scope metrics, which allows nothing else', async () => {
    const getStatus = async (path: string, token?: string) => (await server.get(path, { token })).status
    const tokens = [undefined, 'wrong', 'show', 'metrics', 'all']
    expect(await Promise.all(tokens.map((token) => getStatus('/metrics', token)))).toEqual([
      401, 401, 403, 200, 200,
    ])
    expect(await getStatus('/api/v1/agents', 'metrics')).toBe(403)
  })

  it.each([
    ['collect[]=bpg', 'Unknown collector "bpg". Use hosts, interfaces,'],
    ['collect=hosts', 'Unknown parameter "collect". Use collect[], hostname, role.'],
    ['hostname=a&hostname=b', 'only once'],
    ['hostname=', '1 to 253 characters'],
    ['role=replica', 'is master'],
  ])('refuses %s', async (query, detail) => {
    const { status, body } = await server.get(`/metrics?${query}`, { token: 'metrics' })
    expect([status, JSON.parse(body).detail]).toEqual([400, expect.stringContaining(detail)])
  })

  it('compresses only for a client that accepts gzip', async () => {
    const get = (coding: string) =>
      openRest(server.address, '/metrics', { token: 'metrics', headers: { 'accept-encoding': coding } })
    const compressed = await get('br, gzip')
    const plain = await get('gzip;q=0')
    expect([compressed, plain].map(({ headers }) => headers['content-encoding'])).toEqual(['gzip', undefined])
    expect(gunzipSync(await buffer(compressed))).toEqual(await buffer(plain))
  })
})

describe('metrics', () => {
  it('are those of the catalog, by collector', async () => {
    await network.setAgent('leaf02', {
      unreadable: { bgp: { since: 1, why: 'x' } },
      leftOut: { route: 5 },
      labels: { role: 'leaf' },
    })
    await network.addDevice('fw1')
    await store.admin.hset(
      reader.keys.intent,
      'rules',
      JSON.stringify([{ name: 'db', kind: 'reach', targets: [] }]),
    )
    const reign = /master_replid:(\w+)/.exec(await store.admin.info('replication'))![1]
    const duty = {
      server: '10.0.0.5',
      process: 'p',
      term: 't',
      reign,
      failures: [],
      tried: [],
      failingSince: 1,
    }
    await store.admin.hset(reader.keys.cursors, 'hook duty', JSON.stringify(duty))
    expect(await scrape(/^netq_channel_unreachable/)).toEqual(['netq_channel_unreachable{channel="hook"} 1'])
    const catalog = listNetworkMetrics()
    expect(toNames(await scrape(/./, ALL_COLLECTORS))).toEqual(catalog.map(({ name }) => name).sort())
    const defaults = catalog.filter(({ collector }) => collector !== 'details' && collector !== 'hardware')
    expect(toNames(await scrape())).toEqual(defaults.map(({ name }) => name).sort())
    const isShared = (name: string) => /^netq_(state|sample|alerting)_/.test(name)
    for (const wanted of COLLECTORS) {
      const names = catalog.filter(({ collector }) => collector === wanted).map(({ name }) => name)
      const exported = toNames(await scrape(/./, `?collect[]=${wanted}`))
      expect(exported.filter((name) => !isShared(name))).toEqual(
        names.filter((name) => !isShared(name)).sort(),
      )
    }
  })

  it('have the values of the store, in base units', async () => {
    const lines = await scrape(/./, '?hostname=LEAF*1')
    expect(lines.join()).not.toMatch(/leaf02|Hold Timer|RPM/)
    const leaf = 'hostname="leaf01"'
    expect(lines).toEqual(
      expect.arrayContaining([
        'netq_state_stale 0',
        `netq_interface_up{${leaf},interface="swp1"} 1`,
        `netq_interface_up{${leaf},interface="swp2"} 0`,
        `netq_bgp_session_up{${leaf},vrf="default",peer="swp2"} 0`,
        `netq_bgp_session_enabled{${leaf},vrf="default",peer="swp3"} 0`,
        `netq_bgp_received_prefixes{${leaf},vrf="default",peer="swp1",family="l2VpnEvpn"} 24`,
        `netq_ospf_neighbor_up{${leaf},interface="swp1",daemon="ospfd",peer="10.0.0.3"} 0`,
        `netq_probe_loss_ratio{${leaf},vrf="default",source="10.0.0.1",target="10.0.0.2"} 0.2`,
        `netq_interface_receive_bytes_total{${leaf},interface="swp1"} 1000`,
        `netq_interface_receive_errors_total{${leaf},interface="swp1"} 0`,
        `netq_interface_speed_bytes_per_second{${leaf},interface="swp1"} 125000000`,
        `netq_optics_receive_power_watts{${leaf},interface="swp1",lane="2"} 0.00025`,
        `netq_disk_usage_ratio{${leaf},device="/dev/sda1",mountpoint="/"} 0.95`,
        'netq_check_failed_items{check="bgp"} 1',
        'netq_validation_passed{validation="mtu",check="mtu"} 1',
      ]),
    )
    expect(await scrape(/speed.*swp2/)).toEqual([])
  })

  it('give the state of a polled device, and no version of an agent', async () => {
    await network.addDevice('fw1', 'login-refused')
    const lines = await scrape(/_(device_state|host_stale|host_info).*fw1/)
    expect(lines.filter((line) => line.endsWith(' 1'))).toEqual([
      'netq_host_stale{hostname="fw1"} 1',
      'netq_device_state{hostname="fw1",state="login-refused"} 1',
    ])
    expect(lines).toContain('netq_device_state{hostname="fw1",state="ok"} 0')
  })

  it('lose a deleted interface at once, although the latest samples still have it', async () => {
    await store.admin.hdel(reader.keys.state('link', 'leaf01'), 'swp1')
    const query = '?collect[]=counters&collect[]=details&collect[]=hardware&collect[]=optics'
    expect(await scrape(/leaf01.*swp1/, query)).toEqual([])
    expect(await scrape(/^netq_interface.*leaf01.*swp1/)).toEqual([])
    expect(await scrape(/leaf01.*swp2/, query)).not.toEqual([])
  })

  it('escape labels and never repeat a series, whatever an agent sent', async () => {
    const names = [
      'a"b\\c\nd',
      '\u0001',
      '\\u0001',
      `${'x'.repeat(256)}1`,
      `${'x'.repeat(256)}2`,
      'swp1',
      '\ud800',
    ]
    for (const [i, name] of names.entries())
      await network.putRow('leaf01', 'link', { interface: name, mtu: '1 2\n3' }, `key${i}`)
    await network.putRow('leaf01', 'link', '{"interface":{"toString":1}}', 'malformed')
    await network.putRow('leaf01', 'ospf', { neighbors: ['a', 'a'], neighborStates: 7 }, 'odd')
    const lines = await scrape()
    expect(
      lines.filter((line) => !/^\w+(\{(\w+="([^"\\\n]|\\["\\n])*",?)+\})? -?[\d.e+-]+$/.test(line)),
    ).toEqual([])
    const series = lines.map((line) => line.replace(/ \S+$/, ''))
    expect(new Set(series).size).toBe(series.length)
    expect(lines).toContain('netq_interface_up{hostname="leaf01",interface="a\\"b\\\\c\\nd"} 0')
    expect(lines).toContain('netq_host_table_omitted_rows{hostname="leaf01",table="link"} 1')
  })
})

describe('old state is marked and omitted', () => {
  it.each([
    ['is silent', () => ({ seen: Date.now() - 600_000 })],
    ['is over a quota', () => ({ limited: `bytes 1000 1 ${Date.now()}` })],
  ])('for a host that %s', async (_, getFields) => {
    await network.setAgent('leaf02', {}, getFields())
    const lines = await scrape(/leaf02/)
    expect(toNames(lines)).toEqual([
      'netq_host_heartbeat_timestamp_seconds',
      'netq_host_info',
      'netq_host_stale',
    ])
    expect(await scrape(/host_stale/)).toEqual([
      'netq_host_stale{hostname="leaf01"} 0',
      'netq_host_stale{hostname="leaf02"} 1',
    ])
  })

  it('for an unreadable table, with the tables joined into it', async () => {
    await network.setAgent('leaf02', { unreadable: { bgp: { since: 1, why: 'bgpd does not respond' } } })
    expect(await scrape(/^netq_(bgp|host_table).*leaf02/)).toEqual([
      'netq_host_table_unreadable{hostname="leaf02",table="bgp"} 1',
    ])
    expect(await scrape(/interface_up.*leaf02/)).toHaveLength(2)
  })

  it('for overdue samples', async () => {
    await network.putSamples('leaf02', Date.now() - 600_000)
    expect(await scrape(/(interface_\w+_total|optics_|disk_).*leaf02/, ALL_COLLECTORS)).toEqual([])
    expect(await scrape(/sample_stale.*leaf02.* 1$/, ALL_COLLECTORS)).toHaveLength(5)
  })

  it('for a stale replica', async () => {
    await setMasterHeartbeat(1e12)
    expect(await scrape()).toEqual(['netq_state_stale 1', 'netq_state_timestamp_seconds 1000000000'])
  })

  it('for checks and alerts that nothing evaluates', async () => {
    await network.putAlertingStatus(Date.now() - 60_000)
    expect(await scrape(/^netq_(check_|alerts|alerting|alert_firing|validation_passed)/)).toEqual([
      'netq_alerting_up 0',
      'netq_validation_passed{validation="mtu",check="mtu"} 0',
      'netq_alert_firing{id="1",hostname="leaf01",severity="error"} 1',
    ])
  })
})

it('counts the open alerts by state, and drops a resolved one', async () => {
  await network.putAlert('2', 'pending')
  await network.putAlert('3', 'resolved')
  await network.putObservation('alert-ack 1', { user: 'alice', time: 1 })
  expect(await scrape(/^netq_alert(_firing|_acknowledged|s.*error)/)).toEqual([
    'netq_alert_firing{id="1",hostname="leaf01",severity="error"} 1',
    'netq_alert_firing{id="2",hostname="leaf01",severity="error"} 0',
    'netq_alert_acknowledged{id="1",hostname="leaf01",severity="error"} 1',
    'netq_alert_acknowledged{id="2",hostname="leaf01",severity="error"} 0',
    'netq_alerts{state="pending",severity="error"} 1',
    'netq_alerts{state="firing",severity="error"} 0',
    'netq_alerts{state="acknowledged",severity="error"} 1',
  ])
})

it('counts the active silences and the acceptances', async () => {
  const { keys } = reader
  expect(await scrape(/^netq_(silences|acceptances)/)).toEqual(['netq_silences 0', 'netq_acceptances 0'])
  const silences = ['2001', '2099'].map((year) => ({ name: year, until: `${year}-01-01T00:00:00Z` }))
  await store.admin.hset(keys.settings, 'text', JSON.stringify({ 'notifier-silences': silences }))
  const acceptance = { ...buildAlertAcceptance('1'), created: Date.now() }
  await store.admin.hset(keys.control('acceptances'), acceptance.name, JSON.stringify(acceptance))
  expect(await scrape(/^netq_(silences|acceptances)/)).toEqual(['netq_silences 1', 'netq_acceptances 1'])
})

it('with role=master, a replica exports only the freshness of its state', async () => {
  expect(await scrape(/interface_up/, '?role=master')).toHaveLength(4)
  await store.admin.call('REPLICAOF', store.address, '1')
  try {
    expect(toNames(await scrape(/./, '?role=master'))).toEqual([
      'netq_state_stale',
      'netq_state_timestamp_seconds',
    ])
    expect(await scrape(/interface_up/)).toHaveLength(4)
  } finally {
    await store.admin.call('REPLICAOF', 'NO', 'ONE')
  }
})
