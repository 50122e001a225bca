import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { readSecrets } from '../../../src/config/secrets.ts'
import { toInfluxEndpoint } from '../../../src/stats/influx/credentials.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { hasInflux, needsInflux } from '../../support/influx.ts'
import { SampledHosts } from '../../support/sampled-hosts.ts'
import { until } from '../../support/until.ts'

/** One cluster for all of these: each begins with three servers that hold everything, and ends so. */
let ground: FailoverRig
let hosts: SampledHosts

beforeEach(needsInflux)
beforeAll(async () => {
  if (!hasInflux) return
  ground = FailoverRig.onLoopback()
  for (const server of ground.cluster.servers) server.extras = ['netq-influxdb', 'netq-stats-pushd']
  await ground.form()
  hosts = new SampledHosts(ground.cluster.folder, ground.addresses, 50, 500)
  hosts.start()
})
afterAll(async () => {
  await hosts?.stop()
  await ground?.stop()
})

/** Every sample that a server's InfluxDB holds, in the order of the text. */
async function held({ paths }: LabServer): Promise<string[]> {
  const now = Date.now()
  const points = await new InfluxStore(toInfluxEndpoint(paths)).readPoints({
    from: now - 3_600_000,
    to: now + 60_000,
  })
  return points.sort()
}

/** Waits until everything that was sampled is in each of the three InfluxDBs, once, and nothing else is. */
async function expectEqual(): Promise<void> {
  hosts.pause()
  await until('all samples are acknowledged', () => hosts.acknowledged())
  const made = [...hosts.made].sort()
  for (const server of ground.cluster.servers) {
    const { name, paths } = server
    let points: string[] = []
    await until(`${name} holds all samples`, async () => {
      points = await held(server)
      if (points.length !== made.length) {
        const said = [paths.logs['netq-stats-pushd'], paths.logs['netq-influxdb']].map((log) =>
          readFileSync(log, 'utf8').slice(-1500),
        )
        throw new Error(`${points.length} of ${made.length}; it said: ${said.join('\n')}`)
      }
      return true
    })
    expect(points.join('\n') === made.join('\n'), `${name} holds what was sampled`).toBe(true)
  }
  hosts.resume()
}

/** Waits until that many more samples were made. */
async function more(samples: number): Promise<void> {
  const enough = hosts.made.length + samples
  await until('more samples are made', () => hosts.made.length >= enough)
}

test('the samples of 50 hosts are in all three InfluxDBs, digit for digit', async () => {
  await more(500)
  await expectEqual()
})

test('the loss of the master in the middle of it makes no difference', async () => {
  const master = ground.getServer(await ground.waitUntilHealthy())
  await more(200)
  await master.kill()
  await more(500)
  await master.start()
  await ground.waitUntilHealthy()
  await expectEqual()
})

test('an InfluxDB that is killed in the middle of writes has everything when it is back', async () => {
  const { services } = ground.cluster.servers[1]!
  await services.kill('netq-influxdb')
  await more(300)
  await services.start('netq-influxdb')
  await more(100)
  await services.kill('netq-influxdb')
  await services.start('netq-influxdb')
  await expectEqual()
})

test('a server that was down takes what it missed out of the stream', async () => {
  const ts03 = ground.cluster.servers[2]!
  await ts03.kill()
  await more(300)
  await ts03.start()
  await expectEqual()
})

test('a server that was down for longer than the stream reaches takes it from the others', async () => {
  const master = await ground.waitUntilHealthy()
  const down = ground.cluster.servers.find(({ address }) => address !== master)!
  await down.stop()
  await more(300)
  hosts.pause()
  await until('the others have written everything', async () => {
    const others = ground.cluster.servers.filter((one) => one !== down)
    const counts = await Promise.all(others.map(async (one) => (await held(one)).length))
    return hosts.acknowledged() && counts.every((count) => count === hosts.made.length)
  })
  const { stats } = buildStoreKeys(readSecrets(ground.getServer(master).paths)!.prefix)
  await ground.redis(master, 'XTRIM', stats, 'MAXLEN', '3')
  hosts.resume()
  await more(100)
  await down.start()
  await expectEqual()
})

test('a server whose database is lost, and with it how far it was, has everything again', async () => {
  await new InfluxStore(toInfluxEndpoint(ground.cluster.servers[1]!.paths)).query('DROP DATABASE "netq"')
  await more(100)
  await expectEqual()
})

test('the screen shows rates and totals of the local InfluxDB', async () => {
  const { out } = await ground.cluster.netq('ts02', 'host7', 'show', 'interface-stats', 'swp2')
  const [title, heads, , row] = out.split('\n')
  expect(title).toBe('Matching interface-stats records:')
  expect(heads).toMatch(/^Hostname {2,}Interface {2,}RX Rate {2,}TX Rate {2,}RX Bytes {2,}TX Bytes/)
  expect(row).toMatch(/^host7 +swp2 +\d+\.\d kbit\/s +0 bit\/s +\d+ +0 +0 +0 +0 +\d/)
  const json = JSON.parse((await ground.cluster.netq('ts02', 'show', 'interface-stats', 'json')).out)
  expect(json['interface-stats']).toHaveLength(100)
})
