import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import type { HostGaugeSample } from '../../../src/stats/gauge-store.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { needsInflux, TestInflux } from '../../support/influx.ts'
import { NOW, SECOND } from '../../support/query/fake-reader.ts'
import {
  buildHealthySamples,
  buildInterfaceSample,
  createFakeSamples,
} from '../../support/query/fake-samples.ts'
import { leafSpine } from '../../unit/query/trace/helpers.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const MINUTE = 60 * SECOND
const healthy = buildHealthySamples(NOW)
const traffic = { eth0: { rx_bytes: 9e8 }, swp1: { rx_bytes: 15e6 }, swp52: { tx_bytes: 1 } }
const samples = createFakeSamples({
  ...healthy,
  interfaces: { leaf01: buildInterfaceSample(NOW, traffic) },
  resources: { ...healthy.resources, leaf02: { ...healthy.resources!.leaf01!, time: NOW - 10 * MINUTE } },
})

let synthetic: SyntheticConsole
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  const fabric = new SyntheticFabric(synthetic.fixture, { spines: 2, leaves: 2, servers: 2, exits: 0 })
  fabric.silence(NOW - 10 * MINUTE, 'leaf02')
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

/** Opens a page with the clock fixed at NOW, and records the queries that it sends. */
async function openConsole() {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(() => page.context().close())
  await page.clock.setFixedTime(NOW)
  const queries: URL[] = []
  page.on('request', (request) => queries.push(new URL(request.url())))
  const listQueries = (name: string) => queries.filter(({ pathname }) => pathname === `/api/v1/${name}`)
  return { page, errors, listQueries }
}

const readFigures = (page: Page, chart: string, line: string) =>
  page
    .getByRole('table', { name: `${chart} figures` })
    .getByRole('row', { name: line })
    .getByRole('cell')
    .allTextContents()

/** Records an hour of leaf01. Its resources have a gap from 30 to 10 minutes ago. */
async function recordSamples(statistics: InfluxStore): Promise<void> {
  await statistics.ensureDatabase(3650)
  const times = Array.from({ length: 241 }, (_, i) => NOW - (240 - i) * 15 * SECOND)
  const toLines = (i: number) => `swp1\t{"rx_bytes":${i * 15e6},"rx_drop":${3 * i}}\nswp52\t{"tx_bytes":${i}}`
  await statistics.writeEntries(
    times.map((time, i) => ({ id: '', host: 'leaf01', time: `${time}`, lines: toLines(i) })),
  )
  const toGauges = (time: number): HostGaugeSample[] => [
    { ...healthy.resources!.leaf01!, kind: 'resources', hostname: 'leaf01', time },
    { ...healthy.optics!.leaf01!, kind: 'optics', hostname: 'leaf01', time },
  ]
  await statistics.gauges.writeSamples(
    times.filter((time) => Math.abs(NOW - 20 * MINUTE - time) > 10 * MINUTE).flatMap(toGauges),
  )
  await statistics.gauges.saveProgress(NOW)
}

it('charts the busiest data port, its optics and the resources, with one query each', async () => {
  needsInflux()
  const influx = new TestInflux()
  onTestFinished(() => influx.remove())
  await influx.start()
  const statistics = new InfluxStore(influx.place)
  await recordSamples(statistics)
  synthetic.extraSources = { statistics, samples }
  const { page, errors, listQueries } = await openConsole()
  await page.goto('/node?hostname=leaf01')
  await expect.poll(() => page.locator('canvas').count()).toBe(6)
  expect(await page.getByLabel('Interface', { exact: true }).inputValue()).toBe('swp1')
  expect(await readFigures(page, 'Traffic', 'Received')).toEqual(Array(3).fill('8.0 Mbit/s'))
  expect(await readFigures(page, 'Errors and drops', 'RX drops')).toEqual(Array(3).fill('0.2/s'))
  expect(await readFigures(page, 'Receive power', 'Lane 1')).toEqual(Array(3).fill('-0.97 dBm'))
  expect(
    ['interface-rates', 'dom-series', 'resource-series'].map((name) => listQueries(name).length),
  ).toEqual([1, 1, 1])
  expect(await findA11yViolations(page)).toEqual([])

  // The cursor of one chart moves those of the others. Two thirds of the way is in the gap.
  const plot = page.getByRole('region', { name: 'Traffic' }).locator('.u-over')
  await plot.hover({ position: { x: ((await plot.boundingBox())!.width * 2) / 3, y: 20 } })
  await expect.poll(() => readFigures(page, 'CPU', 'Busy')).toEqual(['no data', '7.5%', '7.5%'])
  const cpu = page.getByRole('slider', { name: 'CPU' })
  await cpu.press('Home')
  await expect.poll(() => cpu.getAttribute('aria-valuetext')).toBe('2026-11-23 14:00:30 UTC, Busy 7.5%')
  await plot.dispatchEvent('mouseleave')
  await cpu.press('ArrowRight')
  await expect.poll(() => cpu.getAttribute('aria-valuenow')).toBe('1')

  const readPixels = () => page.evaluate('document.querySelector("canvas").toDataURL()')
  const light = await readPixels()
  await page.emulateMedia({ colorScheme: 'dark' })
  await expect.poll(async () => (await readPixels()) !== light).toBe(true)

  await page.getByRole('button', { name: '6h' }).click()
  await page.getByLabel('Interface', { exact: true }).selectOption('swp52')
  await expect.poll(() => readFigures(page, 'Errors and drops', 'RX drops')).toEqual(Array(3).fill('0/s'))
  expect(new URL(page.url()).search).toBe('?hostname=leaf01&range=6h&interface=swp52')
  await expect.poll(() => page.locator('canvas').count()).toBe(5)

  await page.goto('/node?hostname=leaf01&port=swp52&range=15m&around=2026-11-23T14:20:00Z')
  await page.getByText('7.5%', { exact: true }).first().waitFor()
  await page.getByRole('slider', { name: 'Traffic' }).waitFor()
  expect(Object.fromEntries(listQueries('interface-rates').at(-1)!.searchParams)).toMatchObject({
    interface: 'swp52',
    between: '2026-11-23T14:05:00Z',
    and: '2026-11-23T14:20:00Z',
  })

  // A module that has no recorded samples still shows its state.
  await page.route('**/api/v1/dom-series?*', (route) => route.fulfill({ json: { 'dom-series': [] } }))
  await page.goto('/node?hostname=leaf01&interface=swp1')
  await page.getByText('-0.97 dBm, ok').waitFor()
  expect(errors).toEqual([])
})

it('shows the latest values without InfluxDB, and does not run check all unasked in a large network', async () => {
  synthetic.extraSources = { samples }
  const { page, listQueries } = await openConsole()
  await page.route('**/api/v1/agents?count=true', (route) => route.fulfill({ json: { count: 1000 } }))
  await page.goto('/node?hostname=leaf01&range=soon')
  for (const text of [
    'in 8.0 Mbit/s, out 0 bit/s',
    '-0.97 dBm, ok',
    '25.0% of 4.0 GiB',
    /^Invalid range "soon"/,
  ])
    await page.getByText(text).waitFor()
  expect(await page.getByText(/influxdb/i).allTextContents()).toEqual([
    expect.stringMatching(/^Charts need the influxdb package/),
  ])
  expect(listQueries('check-all')).toEqual([])
  await page.getByRole('button', { name: 'Run all checks on this node' }).click()
  await page.getByRole('button', { name: 'Run again' }).waitFor()
  expect(listQueries('check-all')).toHaveLength(1)
})

it('shows nothing that a silent node reported as good or current', async () => {
  synthetic.extraSources = { samples }
  const { page } = await openConsole()
  await page.goto('/node?hostname=leaf02')
  const texts = [
    'Not reporting',
    'This node last reported 10m:0s ago',
    '7.5%, 10m:0s ago',
    'last seen up',
    'agents: 1 failed',
  ]
  for (const text of texts) await page.getByText(text).waitFor()
  await page.getByRole('cell', { name: 'established' }).first().waitFor()
  // Only its five links are green, because its neighbors still report them.
  const links = page.getByRole('region', { name: 'Links' })
  await expect.poll(() => links.locator('.status-icon.good').count()).toBe(5)
  expect(await page.getByRole('main').locator('.status-icon.good').count()).toBe(5)
})

it('leads to the impact of the node, of a link, and of the single points of failure', async () => {
  synthetic.traceNetwork = leafSpine().reader()
  const { page, errors } = await openConsole()
  const readResult = () => page.getByRole('region', { name: 'Result' }).textContent()
  await page.goto('/node?hostname=leaf01')
  await page.getByRole('link', { name: 'What if it fails?' }).click()
  await expect.poll(readResult).toContain('Not safe: traffic is cut without leaf01.')
  expect(await page.getByRole('list', { name: 'Impact' }).textContent()).toContain('server01')
  expect(await findA11yViolations(page)).toEqual([])
  await page.getByLabel('Failure').selectOption('swp51')
  await expect.poll(readResult).toContain('needs reconvergence without swp51 of leaf01')
  await page.getByLabel('Together with').fill('spine02')
  await page.getByRole('button', { name: 'Assess' }).click()
  await expect.poll(readResult).toContain('is cut without spine02 and swp51 of leaf01')
  await page.getByRole('link', { name: 'Single points of failure' }).click()
  const link = page.getByRole('region', { name: 'Single points of failure' }).getByText('leaf02 swp1')
  await link.click()
  await expect.poll(readResult).toContain('is cut without swp1 of leaf02')
  await page.goto('/impact?hostname=spine09')
  await expect.poll(readResult).toContain('Unknown')
  expect(errors).toEqual([])
})
