import { gunzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { formatPrometheusMetrics } from '../../../../src/base/text/format/prometheus.ts'
import { Exposition } from '../../../../src/query/metrics/exposition.ts'
import { defineGauge, type MetricSet } from '../../../../src/query/metrics/metric-set.ts'

type Item = readonly [host: unknown, port: unknown, value: number]

const metric = defineGauge('test', 'Help.', (item: Item) => item[2])
const set: MetricSet<Item> = {
  labels: { host: (item) => item[0], port: (item) => item[1] },
  metrics: [metric],
}

async function expose(items: readonly Item[]): Promise<string> {
  const exposition = new Exposition()
  exposition.add(set, items)
  return gunzipSync(await exposition.compress()).toString()
}

/** The formatter of the health endpoint, which uses strings. */
function formatPlainly(items: readonly Item[]): string {
  const samples = items.map(([host, port, value]) => ({
    labels: { host: `${host}`, port: `${port}` },
    value,
  }))
  return formatPrometheusMetrics([{ ...metric, samples }])
}

it('writes numbers as String does', async () => {
  const powers = Array.from({ length: 23 }, (_, i) => [10 ** i - 1, 10 ** i, 10 ** i + 1]).flat()
  const edges = [
    -0,
    -1,
    0.25,
    2 ** 31,
    2 ** 53 - 1,
    2 ** 53,
    2 ** 64,
    -1.2345678901234567e-6,
    Number.MAX_VALUE,
  ]
  const items = [...powers, ...edges].map((value, i): Item => ['a', i, value])
  expect(await expose(items)).toBe(formatPlainly(items))
})

it('writes labels of any script', async () => {
  const items = ['é', '交换机', '😀', '\ud800', 'a"\\\n', '', 'swp1'].map((name): Item => [name, name, 1])
  expect(await expose(items)).toBe(formatPlainly(items))
})

it('skips an item whose labels have the text of an earlier one', async () => {
  const items: Item[] = [
    [1, '', 1],
    ['1', null, 2],
    ['', 1, 3],
  ]
  expect(await expose(items)).toBe(formatPlainly([items[0]!, items[2]!]))
})

it('writes each series once across many chunks', async () => {
  const items = Array.from({ length: 100_000 }, (_, i): Item => [`leaf${i % 997}`, `swp${i}`, i ** 3])
  // Comparing as a boolean avoids a diff of megabytes.
  expect((await expose([...items, ...items])) === formatPlainly(items)).toBe(true)
})
