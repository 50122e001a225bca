import { rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createLog } from '../../../src/base/platform/log.ts'
import { formatBasicAuth } from '../../../src/stats/influx/client.ts'
import { INFLUX_HTTP_PORT, INFLUX_PROXY_PORT } from '../../../src/stats/influx/names-and-ports.ts'
import { InfluxReadProxy } from '../../../src/stats/influx/read-proxy.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { hasInflux, needsInflux, TestInflux } from '../../support/influx.ts'

let influx: TestInflux
let proxy: InfluxReadProxy
let database: InfluxStore

beforeEach(async () => {
  needsInflux()
  influx = new TestInflux()
  proxy = new InfluxReadProxy(influx.place, createLog('proxy'))
  database = new InfluxStore(influx.place)
  await proxy.open(influx.address, INFLUX_PROXY_PORT)
})
afterEach(async () => {
  if (!hasInflux) return
  await proxy.close()
  await influx.remove()
})

const SAMPLE = 'interface_stats,hostname=leaf01,interface=swp1 rx_bytes=5i'
const countSamples = async () => (await database.readPoints({ from: 0, to: Date.now() + 3_600_000 })).length

async function startWithSample(): Promise<void> {
  await influx.start()
  await database.ensureDatabase(30)
  await database.write([`${SAMPLE} ${Date.now() - 1000}`])
  expect(await countSamples()).toBe(1)
}

/** Sends a request as a local user would, with or without credentials. */
async function request(
  port: number,
  path: string,
  options: { q?: string; body?: string; as?: [user: string, password: string] } = {},
): Promise<{ status: number; text: string }> {
  const { q, body, as } = options
  const response = await fetch(`http://${influx.address}:${port}${path}`, {
    headers: as ? { authorization: formatBasicAuth(...as) } : {},
    ...(q !== undefined || body !== undefined ? { method: 'POST' } : {}),
    ...(q === undefined ? {} : { body: new URLSearchParams({ q, db: 'netq' }) }),
    ...(body === undefined ? {} : { body }),
  })
  return { status: response.status, text: await response.text() }
}

it.each([INFLUX_HTTP_PORT, INFLUX_PROXY_PORT])(
  'rejects unauthenticated drops, writes, reads and profiling on port %d',
  async (port) => {
    await startWithSample()
    for (const q of ['DROP DATABASE "netq"', 'CREATE USER "me" WITH PASSWORD \'x\' WITH ALL PRIVILEGES'])
      expect([401, 403], q).toContain((await request(port, '/query', { q })).status)
    for (const q of ['SHOW DATABASES', 'SELECT * FROM interface_stats'])
      expect((await request(port, '/query', { q })).status, q).toBe(401)
    const wrong = await request(port, '/query', { q: 'SHOW DATABASES', as: ['netq', 'guessed'] })
    expect(wrong.status).toBe(401)
    expect([401, 404]).toContain((await request(port, '/write?db=netq', { body: SAMPLE })).status)
    expect((await request(port, '/debug/pprof/heap')).status).toBe(404)
    expect((await request(port, '/debug/pprof/cmdline')).status).toBe(404)
    expect(await countSamples()).toBe(1)
  },
)

it('gives the Grafana user read-only access', async () => {
  await startWithSample()
  const as: [string, string] = ['grafana', influx.passwords()[1]]
  const read = await request(INFLUX_PROXY_PORT, '/query', { q: 'SELECT rx_bytes FROM interface_stats', as })
  expect(JSON.parse(read.text).results[0].series[0].values).toHaveLength(1)
  for (const port of [INFLUX_PROXY_PORT, INFLUX_HTTP_PORT]) {
    for (const q of [
      'DROP DATABASE "netq"',
      'SELECT rx_bytes INTO other FROM interface_stats',
      'SHOW USERS',
    ]) {
      const { status, text } = await request(port, '/query', { q, as })
      expect(status === 403 || /not authorized|requires admin/.test(text), `${q}: ${status} ${text}`).toBe(
        true,
      )
    }
  }
  expect((await request(INFLUX_PROXY_PORT, '/write?db=netq', { body: SAMPLE, as })).status).toBe(404)
  expect((await request(INFLUX_PROXY_PORT, '/debug/vars', { as })).status).toBe(404)
  expect(await countSamples()).toBe(1)
})

it('does not let a client create the first administrator through the proxy', async () => {
  await influx.start(async () => void (await request(INFLUX_HTTP_PORT, '/ping')))
  const q = 'CREATE USER "me" WITH PASSWORD \'x\' WITH ALL PRIVILEGES'
  for (const prefix of ['', ' ', '/* */', 'SELECT 1; '])
    await request(INFLUX_PROXY_PORT, '/query', { q: prefix + q, as: ['me', 'x'] })
  await database.ensureUsers(...influx.passwords())
  expect((await request(INFLUX_HTTP_PORT, '/query', { q: 'SHOW USERS', as: ['me', 'x'] })).status).toBe(401)
})

it('keeps the data of an older InfluxDB without authentication, and enables authentication', async () => {
  const newSettings = /\n {2}(unix-socket-enabled|bind-socket|auth-enabled|pprof-enabled) = .*/g
  influx.configure((text) => text.replace(newSettings, ''))
  await influx.start(async () => void (await request(INFLUX_HTTP_PORT, '/ping')))
  const created = await request(INFLUX_HTTP_PORT, '/query', {
    q: 'CREATE DATABASE "netq" WITH DURATION 30d REPLICATION 1 NAME "netq"',
  })
  expect(created.status).toBe(200)
  await request(INFLUX_HTTP_PORT, '/write?db=netq&rp=netq', { body: SAMPLE })
  await influx.kill()
  influx.configure()
  await influx.start()
  await database.ensureDatabase(30)
  expect(await countSamples()).toBe(1)
  expect((await request(INFLUX_HTTP_PORT, '/query', { q: 'SHOW DATABASES' })).status).toBe(401)
})

it('keeps its password files and socket private, and explains how to recover a lost password', async () => {
  await startWithSample()
  const { influxPassword, grafanaPassword, influxSocket } = influx.paths
  for (const file of [influxPassword, grafanaPassword]) expect(statSync(file).mode & 0o777).toBe(0o600)
  expect(statSync(dirname(influxSocket)).mode & 0o777).toBe(0o700)
  rmSync(influxPassword)
  await expect(countSamples()).rejects.toThrow(
    /rejected the credentials of user netq\. Restore the password file \S+, or /,
  )
})
