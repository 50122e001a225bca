import { rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { formatBasicAuth } from '../../../src/stats/influx/client.ts'
import { INFLUX_HTTP_PORT, INFLUX_PROXY_PORT } from '../../../src/stats/influx/constants.ts'
import { InfluxReadProxy } from '../../../src/stats/influx/read-proxy.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { hasInflux, needsInflux, TestInflux } from '../../support/influx.ts'

let influx: TestInflux
let door: InfluxReadProxy
let database: InfluxStore

beforeEach(async () => {
  needsInflux()
  influx = new TestInflux()
  door = new InfluxReadProxy(influx.place)
  database = new InfluxStore(influx.place)
  await door.open(influx.address, INFLUX_PROXY_PORT)
})
afterEach(async () => {
  if (!hasInflux) return
  await door.close()
  await influx.remove()
})

const SAMPLE = 'interface_stats,hostname=leaf01,interface=swp1 rx_bytes=5i'
const samples = async () => (await database.readPoints({ from: 0, to: Date.now() + 3_600_000 })).length

async function filled(): Promise<void> {
  await influx.start()
  await database.ensureDatabase(30)
  await database.write([`${SAMPLE} ${Date.now() - 1000}`])
  expect(await samples()).toBe(1)
}

/** What whoever is on the server is answered, on one of the two ports, with a log-in or without. */
async function asked(
  port: number,
  path: string,
  parts: { q?: string; body?: string; as?: [user: string, password: string] } = {},
): Promise<{ status: number; text: string }> {
  const { q, body, as } = parts
  const answer = await fetch(`http://${influx.address}:${port}${path}`, {
    headers: as ? { authorization: formatBasicAuth(...as) } : {},
    ...(q !== undefined || body !== undefined ? { method: 'POST' } : {}),
    ...(q === undefined ? {} : { body: new URLSearchParams({ q, db: 'netq' }) }),
    ...(body === undefined ? {} : { body }),
  })
  return { status: answer.status, text: await answer.text() }
}

it.each([INFLUX_HTTP_PORT, INFLUX_PROXY_PORT])(
  'whoever has no log-in drops, writes, reads and profiles nothing, on port %d',
  async (port) => {
    await filled()
    for (const q of ['DROP DATABASE "netq"', 'CREATE USER "me" WITH PASSWORD \'x\' WITH ALL PRIVILEGES'])
      expect([401, 403], q).toContain((await asked(port, '/query', { q })).status)
    for (const q of ['SHOW DATABASES', 'SELECT * FROM interface_stats'])
      expect((await asked(port, '/query', { q })).status, q).toBe(401)
    const wrong = await asked(port, '/query', { q: 'SHOW DATABASES', as: ['netq', 'guessed'] })
    expect(wrong.status).toBe(401)
    expect([401, 404]).toContain((await asked(port, '/write?db=netq', { body: SAMPLE })).status)
    expect((await asked(port, '/debug/pprof/heap')).status).toBe(404)
    expect((await asked(port, '/debug/pprof/cmdline')).status).toBe(404)
    expect(await samples()).toBe(1)
  },
)

it('who has the log-in for Grafana reads the statistics and changes nothing', async () => {
  await filled()
  const as: [string, string] = ['grafana', influx.passwords()[1]]
  const read = await asked(INFLUX_PROXY_PORT, '/query', { q: 'SELECT rx_bytes FROM interface_stats', as })
  expect(JSON.parse(read.text).results[0].series[0].values).toHaveLength(1)
  for (const port of [INFLUX_PROXY_PORT, INFLUX_HTTP_PORT]) {
    for (const q of [
      'DROP DATABASE "netq"',
      'SELECT rx_bytes INTO other FROM interface_stats',
      'SHOW USERS',
    ]) {
      const { status, text } = await asked(port, '/query', { q, as })
      expect(status === 403 || /not authorized|requires admin/.test(text), `${q}: ${status} ${text}`).toBe(
        true,
      )
    }
  }
  expect((await asked(INFLUX_PROXY_PORT, '/write?db=netq', { body: SAMPLE, as })).status).toBe(404)
  expect((await asked(INFLUX_PROXY_PORT, '/debug/vars', { as })).status).toBe(404)
  expect(await samples()).toBe(1)
})

it('nobody is the administrator of an InfluxDB that has none yet', async () => {
  await influx.start(async () => void (await asked(INFLUX_HTTP_PORT, '/ping')))
  const q = 'CREATE USER "me" WITH PASSWORD \'x\' WITH ALL PRIVILEGES'
  for (const before of ['', ' ', '/* */', 'SELECT 1; '])
    await asked(INFLUX_PROXY_PORT, '/query', { q: before + q, as: ['me', 'x'] })
  await database.ensureUsers(...influx.passwords())
  expect((await asked(INFLUX_HTTP_PORT, '/query', { q: 'SHOW USERS', as: ['me', 'x'] })).status).toBe(401)
})

it('an InfluxDB of before, without a log-in, keeps what it has and asks for one', async () => {
  const now = /\n {2}(unix-socket-enabled|bind-socket|auth-enabled|pprof-enabled) = .*/g
  influx.configure((text) => text.replace(now, ''))
  await influx.start(async () => void (await asked(INFLUX_HTTP_PORT, '/ping')))
  const made = await asked(INFLUX_HTTP_PORT, '/query', {
    q: 'CREATE DATABASE "netq" WITH DURATION 30d REPLICATION 1 NAME "netq"',
  })
  expect(made.status).toBe(200)
  await asked(INFLUX_HTTP_PORT, '/write?db=netq&rp=netq', { body: SAMPLE })
  await influx.kill()
  influx.configure()
  await influx.start()
  await database.ensureDatabase(30)
  expect(await samples()).toBe(1)
  expect((await asked(INFLUX_HTTP_PORT, '/query', { q: 'SHOW DATABASES' })).status).toBe(401)
})

it('a password that is lost is said, with what to do; files and socket are nobody else’s', async () => {
  await filled()
  const { influxPassword, grafanaPassword, influxSocket } = influx.paths
  for (const file of [influxPassword, grafanaPassword]) expect(statSync(file).mode & 0o777).toBe(0o600)
  expect(statSync(dirname(influxSocket)).mode & 0o777).toBe(0o700)
  rmSync(influxPassword)
  await expect(samples()).rejects.toThrow(
    /refuses the log-in of netq, whose password was in .* put the file back; or /,
  )
})
