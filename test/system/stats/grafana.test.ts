import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createLog } from '../../../src/base/platform/log.ts'
import { INTERFACE_COUNTERS } from '../../../src/protocol/stats/counter-increases.ts'
import { formatBasicAuth } from '../../../src/stats/influx/client.ts'
import { entryToLineProtocol } from '../../../src/stats/influx/line-protocol.ts'
import { INFLUX_PROXY_PORT } from '../../../src/stats/influx/names-and-ports.ts'
import { InfluxReadProxy } from '../../../src/stats/influx/read-proxy.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { hasInflux, needsInflux, TestInflux } from '../../support/influx.ts'

interface Dashboard {
  readonly templating: { readonly list: readonly { readonly query: string }[] }
  readonly panels: readonly {
    readonly title: string
    readonly targets: readonly { readonly query: string }[]
  }[]
}

const file = join(import.meta.dirname, '../../../docs/grafana/netq-interface-stats.json')
const dashboard = JSON.parse(readFileSync(file, 'utf8')) as Dashboard

let influx: TestInflux
let proxy: InfluxReadProxy
beforeEach(needsInflux)
beforeAll(async () => {
  if (!hasInflux) return
  influx = new TestInflux()
  await influx.start()
  const database = new InfluxStore(influx.place)
  await database.ensureDatabase(30)
  const counters = (n: number) => `{${INTERFACE_COUNTERS.map((counter) => `"${counter}":${n}`).join(',')}}`
  const sample = (n: number) => ({ id: '', host: 'leaf01', time: String(Date.now() - n * 15_000) })
  const entries = [1, 2, 3, 4, 5, 6].map((n) => ({ ...sample(n), lines: `swp1\t${counters(100 - n)}` }))
  await database.write(entries.flatMap(entryToLineProtocol))
  proxy = new InfluxReadProxy(influx.place, createLog('proxy'))
  await proxy.open(influx.address, INFLUX_PROXY_PORT)
})
afterAll(async () => {
  await proxy?.close()
  await influx?.remove()
})

/** Runs a query as Grafana would, with one host and interface selected. */
async function runQuery(query: string): Promise<{ values: unknown[][] }[]> {
  const q = query
    .replaceAll('$hostname', 'leaf01')
    .replaceAll('$interface', 'swp1')
    .replaceAll('$timeFilter', 'time >= now() - 1h')
    .replaceAll('$__interval', '30s')
  const url = `http://${influx.address}:${INFLUX_PROXY_PORT}/query?${new URLSearchParams({ db: 'netq', q })}`
  const response = await fetch(url, {
    headers: { authorization: formatBasicAuth('grafana', influx.passwords()[1]) },
  })
  const { results } = (await response.json()) as {
    results: { series?: { values: unknown[][] }[]; error?: string }[]
  }
  expect(results[0]!.error).toBeUndefined()
  return results[0]!.series ?? []
}

it.each(dashboard.templating.list)('the variable $query has a value', async ({ query }) => {
  expect((await runQuery(query))[0]!.values).toHaveLength(1)
})

it.each(dashboard.panels.flatMap(({ title, targets }) => targets.map(({ query }) => ({ title, query }))))(
  'the panel $title shows a rate: $query',
  async ({ query }) => {
    const [series] = await runQuery(query)
    expect(series!.values.length).toBeGreaterThan(0)
    expect(series!.values.every(([, rate]) => Number(rate) > 0)).toBe(true)
  },
)

it('the dashboard shows every counter', () => {
  const text = JSON.stringify(dashboard)
  expect(INTERFACE_COUNTERS.filter((counter) => !text.includes(counter))).toEqual([])
})
