import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { goToPage, openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { BEGIN, buildEcmpNetwork, SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const MINUTE = 60 * SECOND
const MARKUP = '<img src=x onerror=document.title="owned">'

let synthetic: SyntheticConsole
let fabric: SyntheticFabric
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  fabric = new SyntheticFabric(synthetic.fixture, { spines: 2, leaves: 4, servers: 4, exits: 1 })
  synthetic.fixture.add(BEGIN + MINUTE, 'exit01', {
    lldp: { interface: 'swp1', peerHostname: MARKUP, peerInterface: MARKUP },
  })
  fabric.cut(NOW - 3 * HOUR, 'server02', 'eth1')
  fabric.cut(NOW - 20 * MINUTE, 'leaf01', 'swp51')
  fabric.silence(NOW - 10 * MINUTE, 'server04')
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

/** Opens a page with the clock fixed at NOW, and asserts at the end of the test that it logged no errors. */
async function visit(path: string): Promise<Page> {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(async () => {
    expect(errors).toEqual([])
    await page.context().close()
  })
  await page.clock.setFixedTime(NOW)
  await page.goto(path)
  return page
}

const readCells = (page: Page, table: string) =>
  page.getByRole('region', { name: table }).getByRole('cell').allTextContents()
const links = (page: Page) =>
  page.getByRole('list', { name: 'Links' }).getByRole('listitem').allTextContents()

it('shows the topology, its failed links and its unresponsive agents', async () => {
  const page = await visit('/topology')
  const nodes = page.getByRole('list', { name: 'Nodes' })
  await nodes.getByRole('link', { name: 'server04 rotten' }).waitFor()
  expect(await nodes.getByRole('link').count()).toBe(12)
  expect(await nodes.getByRole('link', { name: `${MARKUP} no agent` }).count()).toBe(1)
  expect(await links(page)).toEqual(['19 up', '2 down'])
  expect(await readCells(page, 'Link problems')).toEqual([
    ...['down', 'leaf01', 'swp51', 'spine01', 'swp1', '', '20m:0s ago'],
    'leaf01 swp51 is down check interfaces',
    ...['down', 'leaf01', 'swp2', 'server02', 'eth1', '', '3h:0m:0s ago'],
    'leaf01 swp2 is down check interfaces',
  ])
  expect(await findA11yViolations(page)).toEqual([])

  await page.getByRole('searchbox').fill('spine')
  await expect.poll(() => nodes.getByRole('link').count()).toBe(7)
  await nodes.getByRole('link', { name: 'leaf02' }).click()
  await expect.poll(() => nodes.getByRole('link').count()).toBe(6)
  expect(page.url()).toMatch(/\/topology\?find=leaf02$/)
  expect(await findA11yViolations(page)).toEqual([])
})

it('draws switches that have no servers', async () => {
  const page = await visit('/topology?find=spine')
  await expect.poll(() => page.getByRole('list', { name: 'Nodes' }).getByRole('link').count()).toBe(7)
})

it('contains a rendering error to the page that threw it', async () => {
  const { page } = await openBlankPage(browser, synthetic.address)
  onTestFinished(() => page.context().close())
  await page.addInitScript('delete window.ResizeObserver')
  await page.goto('/topology')
  await page.getByText('This page failed to render (ReferenceError').waitFor()
  await goToPage(page, 'Compare')
  await page.getByRole('heading', { name: 'Compare two points in time' }).waitFor()
})

it('shows the topology at an earlier time', async () => {
  const page = await visit('/topology?around=30m')
  await page.getByText('Showing the past: 2026-11-23 14:30:00 UTC').waitFor()
  await expect.poll(() => links(page)).toEqual(['20 up', '1 down'])
  expect(await page.getByText('rotten').count()).toBe(0)
})

it.each(['/topology?around=30m', '/node?hostname=leaf01&around=30m'])(
  'stays within the limit of pending history queries on %s',
  async (path) => {
    const page = await visit('/terminal')
    synthetic.queryDelayMs = 100
    onTestFinished(() => {
      synthetic.queryDelayMs = 0
    })
    const problems: Promise<{ code: string }>[] = []
    page.on('response', (response) => {
      if (response.status() >= 400) problems.push(response.json())
    })
    await page.goto(path, { waitUntil: 'networkidle' })
    // A later response could not be read once the page has closed.
    page.removeAllListeners('response')
    expect((await Promise.all(problems)).filter(({ code }) => code === 'busy')).toEqual([])
    await page.getByText('Showing the past: 2026-11-23 14:30:00 UTC').first().waitFor()
  },
)

it('draws links that differ from the blueprint', async () => {
  const cable = ['leaf02', 'swp51', 'spine02', 'swp7'] as const
  synthetic.extraSources = { blueprint: async () => [cable] }
  const page = await visit('/topology?find=leaf02')
  await expect.poll(() => links(page)).toContain('1 blueprint mismatch')
  const rows = await readCells(page, 'Links')
  expect(rows.slice(0, 5)).toEqual(['blueprint mismatch', ...cable])
  expect(rows[7]).toBe('expected by the blueprint; miscabled: connected to spine01 swp2 check topology')
  synthetic.extraSources = {}
})

it('traces the forward and return paths, and shows where packets are dropped', async () => {
  synthetic.traceNetwork = buildEcmpNetwork().reader()
  const page = await visit('/trace')
  await page.getByLabel(/^Source(?! port)/).fill('server01')
  // The diagram's style for ports must not reach the field of that name.
  expect(await page.locator('.trace-form .trace-port').count()).toBe(0)
  await page.getByLabel('Destination').fill('10.1.2.101')
  await page.getByRole('button', { name: 'Trace' }).click()
  const forward = page.getByRole('region', { name: 'Forward path' })
  const nodes = forward.getByRole('list', { name: /: hop \d/ }).getByRole('listitem')
  await expect.poll(() => nodes.allTextContents()).toHaveLength(6)
  expect(await nodes.filter({ hasText: 'no route' }).allTextContents()).toEqual([
    expect.stringContaining('spine02'),
  ])
  await forward.getByText('2 paths, hop by hop').click()
  const paths = forward.getByRole('list', { name: 'Forward path: hops' }).getByRole('listitem')
  await expect
    .poll(() => paths.allTextContents())
    .toEqual([
      expect.stringMatching(/^Path 1: dropped.*spine02.*no route/),
      expect.stringMatching(/^Path 2: delivered.*spine01.*server02/),
    ])
  expect(new URL(page.url()).searchParams.get('to')).toBe('10.1.2.101')
})

it('applies the column selection to the table and the CSV, and keeps it at another time', async () => {
  const page = await visit('/network/bgp?find=spine01')
  await page.getByText('Columns', { exact: true }).first().click()
  const columns = page.getByRole('group', { name: 'Columns' })
  for (const column of ['VRF', 'ASN', 'Peer ASN', 'Reason', 'Neighbor', 'Last Changed'])
    await columns.getByLabel(column, { exact: true }).uncheck()
  const headers = () => page.getByRole('columnheader').allTextContents()
  await expect.poll(headers).toEqual(['Hostname', 'State', 'Peer Hostname', 'Peer Name'])
  expect(page.url()).toMatch(/columns=hostname%2Cstate%2CpeerHostname%2CpeerName/)
  const download = page.waitForEvent('download')
  await page.getByRole('button', { name: 'CSV' }).click()
  expect(await text(await (await download).createReadStream())).toMatch(
    /^"hostname","state","peerName","peerHostname"\r\n/,
  )
  await page.getByRole('button', { name: 'Time: Live' }).click()
  await page.getByRole('button', { name: '5m ago', exact: true }).click()
  await page.getByText('Showing the past: 2026-11-23 14:55:00 UTC').waitFor()
  expect(page.url()).toContain('around=2026-11-23T14%3A55%3A00Z')
})

it('links each hostname to its node page', async () => {
  const page = await visit('/network/bgp?find=leaf01')
  await page.getByRole('link', { name: 'leaf01' }).first().click()
  await page.getByRole('heading', { name: 'leaf01' }).waitFor()
  await page.getByText('SN2410').waitFor()
  await page.getByRole('link', { name: 'bgp: 1 failed' }).waitFor()
  expect((await readCells(page, 'Links')).slice(0, 4)).toEqual(['down', 'swp51', 'spine01', 'swp1'])
  await page.getByRole('cell', { name: 'Interface down', exact: true }).waitFor()
  await page.getByRole('cell', { name: /^LINK: leaf01 swp51: state changed from up to down/ }).waitFor()
  await page.getByRole('list', { name: 'Changes' }).getByText('state: up -> down').first().waitFor()
  expect(await findA11yViolations(page)).toEqual([])

  await page.goto(`/node?hostname=${encodeURIComponent(MARKUP)}`)
  await page.getByText(`${MARKUP} has no agent. Showing data reported by its neighbors.`).waitFor()
  await page.getByRole('link', { name: 'exit01' }).waitFor()
})

it('does not show a node as healthy while some results are unknown', async () => {
  // Its neighbor server04 is unresponsive.
  const page = await visit('/node?hostname=leaf04')
  await page.getByText(/^Incomplete results: .*mtu/).waitFor()
  expect(await page.getByText('No failed checks').count()).toBe(0)
})

it('shows events on a timeline, and links each to the topology at that time', async () => {
  const page = await visit('/events')
  const events = page.getByRole('list', { name: 'Events' }).getByRole('listitem')
  const first = 'swp1: session state changed from established to failed: Interface down'
  await events.filter({ hasText: 'spine01' }).filter({ hasText: first }).waitFor()
  expect(await events.count()).toBe(6)
  expect(await findA11yViolations(page)).toEqual([])
  await page.getByRole('searchbox').fill('server02')
  await expect.poll(() => events.count()).toBe(1)
  await events.getByRole('link', { name: '11-23 12:00:00' }).click()
  await page.getByText('Showing the past: 2026-11-23 12:00:00 UTC').waitFor()
  await expect.poll(() => links(page)).toEqual(['20 up', '1 down'])
  await goToPage(page, 'Events')
  await expect.poll(() => events.count()).toBe(2)
})

it('compares two times, with absolute times in the URL', async () => {
  const page = await visit('/compare')
  const differences = () =>
    page.getByRole('list', { name: 'LLDP neighbors' }).getByRole('listitem').allTextContents()
  await page.getByRole('link', { name: 'BGP sessions 2 changed' }).waitFor()
  await page.getByLabel('From', { exact: true }).fill('6h')
  await page.getByRole('button', { name: 'Compare' }).click()
  await page.getByRole('link', { name: 'LLDP neighbors −4' }).click()
  await expect.poll(async () => (await differences()).length).toBe(4)
  expect((await differences())[0]).toBe('−leaf01swp51 spine01 swp1removed')
  expect(Object.fromEntries(new URL(page.url()).searchParams)).toEqual({
    from: '2026-11-23T09:00:00Z',
    to: '2026-11-23T15:00:00Z',
    table: 'lldp',
  })
  expect(await findA11yViolations(page)).toEqual([])
})

it('qualifies "no differences" if a host was unresponsive', async () => {
  const page = await visit('/compare?from=5m&to=now')
  await page.getByText('No differences in the available history, which is incomplete.').waitFor()
  await page.goto('/compare?from=5m&to=now&hostname=leaf02')
  await page.getByText('No differences.').waitFor()
})

it('updates a table while its tab is visible, keeps what is typed, and marks old data', async () => {
  const { page } = await openBlankPage(browser, synthetic.address)
  onTestFinished(() => page.context().close())
  await page.clock.install({ time: NOW })
  await page.goto('/network/bgp?sort=state')
  const failed = page.getByRole('cell', { name: 'failed' })
  await expect.poll(() => failed.count()).toBe(2)
  // Failures sort first.
  expect((await readCells(page, 'BGP')).slice(5, 6)).toEqual(['failed'])

  const main = page.getByRole('main')
  const field = main.getByRole('textbox', { name: 'Hostname' })
  await field.fill('lea')
  fabric.cut(NOW - 2 * SECOND, 'leaf02', 'swp51')
  await page.clock.fastForward('10:00')
  await expect.poll(() => failed.count()).toBe(4)
  expect(await field.and(page.locator(':focus')).inputValue()).toBe('lea')
  await field.clear()
  fabric.cut(NOW - 2 * SECOND, 'leaf03', 'swp51')
  await main.getByRole('button', { name: 'Search', exact: true }).click()
  await expect.poll(() => failed.count()).toBe(6)

  const readGood = () => main.evaluate((element) => getComputedStyle(element).getPropertyValue('--good'))
  const green = await readGood()
  let requestCount = 0
  await page.route('**/api/v1/bgp*', (route) => {
    requestCount++
    return route.abort()
  })
  await page.evaluate('Object.defineProperty(document, "hidden", { value: true, configurable: true })')
  const headerPoll = page.waitForResponse(/api\/v1\/alerts/)
  await page.clock.fastForward('10:00')
  await headerPoll
  expect(requestCount).toBe(0)
  await page.evaluate('delete document.hidden')
  await main.getByText('The update failed, so this is old data.').waitFor()
  expect(await failed.count()).toBe(6)
  expect(await readGood()).not.toBe(green)
  await page.unroute('**/api/v1/bgp*')
  await main.getByRole('button', { name: 'Update now' }).dispatchEvent('click')
  await main.getByText('live', { exact: true }).waitFor()
  expect(await readGood()).toBe(green)
})
