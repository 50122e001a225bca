import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { InfluxClient } from '../../../src/stats/influx/client.ts'
import { toInfluxEndpoint } from '../../../src/stats/influx/credentials.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { hasInflux, needsInflux } from '../../support/influx.ts'
import { SampledHosts } from '../../support/sampled-hosts.ts'
import { until } from '../../support/until.ts'

/** The tests share one cluster. Each starts and ends with all samples on all three servers. */
let rig: FailoverRig
let hosts: SampledHosts

beforeEach(needsInflux)
beforeAll(async () => {
  if (!hasInflux) return
  rig = FailoverRig.onLoopback()
  for (const server of rig.cluster.servers) server.extras = ['netq-influxdb', 'netq-stats-pushd']
  await rig.form()
  hosts = new SampledHosts(rig.cluster.folder, rig.addresses, 50, 500)
  hosts.start()
})
afterAll(async () => {
  await hosts?.stop()
  await rig?.stop()
})

/** Returns all samples in a server's InfluxDB, sorted. */
async function readSamples({ paths }: LabServer): Promise<string[]> {
  const now = Date.now()
  const points = await new InfluxStore(toInfluxEndpoint(paths)).readPoints({
    from: now - 3_600_000,
    to: now + 60_000,
  })
  return points.sort()
}

/** Waits until each InfluxDB has exactly the generated samples. */
async function expectEqual(): Promise<void> {
  hosts.pause()
  await until('all samples are acknowledged', () => hosts.acknowledged())
  const generated = [...hosts.made].sort()
  for (const server of rig.cluster.servers) {
    const { name, paths } = server
    // Values are polled as well as the count: InfluxDB does not isolate a query from a write in progress.
    await until(`${name} holds all samples`, async () => {
      const points = await readSamples(server)
      if (points.length !== generated.length) {
        const logs = [paths.logs['netq-stats-pushd'], paths.logs['netq-influxdb']].map((log) =>
          readFileSync(log, 'utf8').slice(-1500),
        )
        throw new Error(`${points.length} of ${generated.length}; logs: ${logs.join('\n')}`)
      }
      const differences = points.flatMap((point, i) =>
        point === generated[i] ? [] : [[point, generated[i]]],
      )
      expect(differences.slice(0, 5), `${name} differs in ${differences.length} samples`).toEqual([])
      return true
    })
  }
  hosts.resume()
}

async function waitForSamples(samples: number): Promise<void> {
  const enough = hosts.made.length + samples
  await until('more samples are generated', () => hosts.made.length >= enough)
}

test('stores the exact samples of 50 hosts in all three InfluxDBs', async () => {
  await waitForSamples(500)
  await expectEqual()
})

test('loses no samples in a failover', async () => {
  const master = rig.getServer(await rig.waitUntilHealthy())
  await waitForSamples(200)
  await master.kill()
  await waitForSamples(500)
  await master.start()
  await rig.waitUntilHealthy()
  await expectEqual()
})

test('loses no samples when InfluxDB is killed during writes', async () => {
  const { services } = rig.cluster.servers[1]!
  await services.kill('netq-influxdb')
  await waitForSamples(300)
  await services.start('netq-influxdb')
  await waitForSamples(100)
  await services.kill('netq-influxdb')
  await services.start('netq-influxdb')
  await expectEqual()
})

test('catches up from the stream after a server was down', async () => {
  const ts03 = rig.cluster.servers[2]!
  await ts03.kill()
  await waitForSamples(300)
  await ts03.start()
  await expectEqual()
})

test('backfills from the peers after a server was down for longer than the stream is retained', async () => {
  const master = await rig.waitUntilHealthy()
  const down = rig.cluster.servers.find(({ address }) => address !== master)!
  await down.stop()
  await waitForSamples(300)
  hosts.pause()
  await until('the others have written everything', async () => {
    const others = rig.cluster.servers.filter((server) => server !== down)
    const counts = await Promise.all(others.map(async (server) => (await readSamples(server)).length))
    return hosts.acknowledged() && counts.every((count) => count === hosts.made.length)
  })
  const { stats } = buildStoreKeys(readSecrets(rig.getServer(master).paths)!.prefix)
  await rig.redis(master, 'XTRIM', stats, 'MAXLEN', '3')
  hosts.resume()
  await waitForSamples(100)
  await down.start()
  await expectEqual()
})

test('refills a dropped database, including its checkpoint', async () => {
  await new InfluxClient(toInfluxEndpoint(rig.cluster.servers[1]!.paths)).query('DROP DATABASE "netq"')
  await waitForSamples(100)
  await expectEqual()
})

test('shows rates and totals from the local InfluxDB', async () => {
  const { out } = await rig.cluster.netq('ts02', 'host7', 'show', 'interface-stats', 'swp2')
  const [title, heads, , row] = out.split('\n')
  expect(title).toBe('Matching interface-stats records:')
  expect(heads).toMatch(/^Hostname {2,}Interface {2,}RX Rate {2,}TX Rate {2,}RX Bytes {2,}TX Bytes/)
  expect(row).toMatch(/^host7 +swp2 +\d+\.\d kbit\/s +0 bit\/s +\d+ +0 +0 +0 +0 +\d/)
  const json = JSON.parse((await rig.cluster.netq('ts02', 'show', 'interface-stats', 'json')).out)
  expect(json['interface-stats']).toHaveLength(100)
})
