import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { endChild } from '../../../lab/util/child.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { listNetworkMetrics } from '../../../src/query/metrics/catalog.ts'
import { COLLECTORS } from '../../../src/query/metrics/metric-set.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { TestCluster } from '../../support/cluster.ts'
import { MetricsNetwork } from '../../support/metrics-network.ts'
import { fetchRest } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

/* Debian's Prometheus scrapes three servers, with the configuration of the guide. Grafana is not run. */

const docs = join(import.meta.dirname, '../../../docs')
const rulesFile = join(docs, 'prometheus/netq-rules.yml')

let cluster: TestCluster
let master: LabServer
let redis: Redis
let keys: ReturnType<typeof buildStoreKeys>
let network: MetricsNetwork
let prometheus: ChildProcess | undefined
let token: string

function writeConfig(): string {
  const guide = readFileSync(join(docs, 'guides/prometheus.md'), 'utf8')
  const config = parse(/```yaml\n(rule_files.*?)```/s.exec(guide)![1]!)
  const [job] = config.scrape_configs
  const file = join(cluster.folder, 'prometheus.yml')
  const tokenFile = join(cluster.folder, 'token')
  const caFile = join(cluster.folder, 'ca.pem')
  writeFileSync(tokenFile, `${token}\n`)
  writeFileSync(
    caFile,
    cluster.servers.map(({ paths }) => readFileSync(paths.identityCertificate)).join('\n'),
  )
  Object.assign(job, { scrape_interval: '1s', scrape_timeout: '1s' })
  job.authorization.credentials_file = tokenFile
  job.tls_config.ca_file = caFile
  job.static_configs[0].targets = cluster.servers.map(({ address }) => `${address}:9002`)
  writeFileSync(
    file,
    stringify({ ...config, rule_files: [rulesFile], global: { evaluation_interval: '1s' } }),
  )
  return file
}

async function callPrometheus<T>(path: string, parameters: Record<string, string> = {}): Promise<T> {
  const response = await fetch(
    `http://${master.address}:9090/api/v1/${path}?${new URLSearchParams(parameters)}`,
  )
  const { data, error } = (await response.json()) as { data: T; error?: string }
  expect(error, JSON.stringify(parameters)).toBeUndefined()
  return data
}

async function evaluate(query: string): Promise<number[]> {
  const { result } = await callPrometheus<{ result: { value: [number, string] }[] }>('query', { query })
  return result.map(({ value }) => Number(value[1]))
}

/** Stands in for the agents and the notifier, whose data would go stale. */
async function refreshNetwork(): Promise<void> {
  await Promise.all([network.setAgent('leaf01'), network.putSamples('leaf01'), network.putAlertingStatus()])
}

beforeAll(async () => {
  cluster = new TestCluster()
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
  master = await cluster.master()
  token = (await cluster.netq('ts01', ...'add api-token prometheus scope metrics'.split(' '))).out.trim()
  const args = [`--config.file=${writeConfig()}`, `--storage.tsdb.path=${join(cluster.folder, 'tsdb')}`]
  prometheus = spawn('prometheus', [...args, `--web.listen-address=${master.address}:9090`], {
    stdio: 'ignore',
  })
  await master.services.stop('netq-notifier')
  redis = await openAdminConnection(master)
  keys = buildStoreKeys(readSecrets(master.paths)!.prefix)
  network = new MetricsNetwork({ redis, keys })
  for (const hostname of ['leaf01', 'leaf02']) await network.addHost(hostname)
  await network.setAgent('leaf02', {}, { limited: `bytes 1000 1 ${Date.now() + 600_000}` })
  await network.putRow('leaf01', 'lldp', { interface: 'swp2', peerHostname: 'a"b\\c\nd\u202e\ud800é' })
  await network.putAlert('1', 'firing')
})
afterAll(async () => {
  redis?.disconnect()
  if (prometheus) await endChild(prometheus)
  await cluster.end()
})

it('the rules pass their unit tests, and they and the dashboard use only metrics that exist', () => {
  const test = spawnSync('promtool', ['test', 'rules', rulesFile.replace('.yml', '.test.yml')], {
    encoding: 'utf8',
  })
  expect(test.status, test.stdout + test.stderr).toBe(0)
  const rules = readFileSync(rulesFile, 'utf8')
  const tests = readFileSync(rulesFile.replace('.yml', '.test.yml'), 'utf8')
  const dashboard = readFileSync(dashboardFile, 'utf8')
  for (const [, alert] of rules.matchAll(/- alert: (\w+)/g)) expect(tests).toContain(`alertname: ${alert}\n`)
  const names = listNetworkMetrics().map(({ name }) => name)
  expect(`${rules}${dashboard}`.match(/netq_\w+/g)!.filter((name) => !names.includes(name))).toEqual([])
})

it('Prometheus scrapes all three servers over TLS, and evaluates the rules once', async () => {
  await until('every server was scraped twice', async () => {
    await refreshNetwork()
    const query =
      'rate(netq_interface_receive_bytes_total{interface="swp1"}[5m]) and on (instance) netq_alerting_up == 1'
    return (await evaluate(query)).length === 3
  })
  await until('the rules are evaluated', async () => {
    expect(await evaluate('count(ALERTS{alertname=~"NetqAlert|NetqBgpSessionDown|NetqHostStale"})')).toEqual([
      3,
    ])
    const { groups } = await callPrometheus<{ groups: { rules: { health: string }[] }[] }>('rules')
    return groups.flatMap(({ rules }) => rules).every(({ health }) => health === 'ok')
  })
})

it('promtool finds nothing wrong with the metrics', async () => {
  const query = COLLECTORS.map((name) => `collect[]=${name}`).join('&')
  const { body } = await fetchRest(master.address, `/metrics?${query}`, { token })
  expect(body).toContain('netq_optics_')
  const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], {
    input: body,
    encoding: 'utf8',
  })
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: '' })
})

const dashboardFile = join(docs, 'grafana/netq-network.json')

it('every query of the dashboard returns data, and counts each object once', async () => {
  const { panels, templating } = JSON.parse(readFileSync(dashboardFile, 'utf8')) as {
    panels: { title: string; targets: { expr: string }[] }[]
    templating: { list: { query: string }[] }
  }
  const interpolate = (query: string) => query.replace(/\$(hostname|interface)/g, '.*')
  for (const { query } of templating.list) {
    const [, selector, label] = /^label_values\((.*), (\w+)\)$/.exec(interpolate(query))!
    expect(await callPrometheus(`label/${label}/values`, { 'match[]': selector! })).toHaveLength(2)
  }
  await until('the panels show the network', async () => {
    await refreshNetwork()
    const values: Record<string, number[]> = {}
    for (const { title, targets } of panels) {
      const results = await Promise.all(targets.map(({ expr }) => evaluate(interpolate(expr))))
      for (const result of results) expect(result, title).not.toEqual([])
      values[title] = results.flat()
    }
    expect(values).toMatchObject({
      'Current servers': [3],
      'Firing alerts': [1],
      'Stale hosts': [1],
      'Unreadable tables': [0],
      'BGP sessions down': [1],
      'Interfaces and sessions that are up': [1, 1, 1, 1],
      'CPU, top 10': [0.25],
    })
    return true
  })
})

it('a deleted interface leaves Prometheus without waiting for its lookback of 5 minutes', async () => {
  const query = '{__name__=~"netq_interface_.*", hostname="leaf01", interface="swp2"}'
  expect(await evaluate(query)).not.toEqual([])
  await redis.hdel(keys.state('link', 'leaf01'), 'swp2')
  await until('the series are gone', async () => (await evaluate(query)).length === 0)
})

it('all the scrapes of a server make one entry in the audit log', async () => {
  await until('the scrapes are audited', async () => {
    const { out } = await cluster.netq(master.name, 'show', 'audit')
    expect(out.match(/token use/g)).toHaveLength(3)
    return true
  })
})
