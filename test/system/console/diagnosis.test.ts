import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { createEvaluation } from '../../support/api-alerts.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { RecordedNetwork } from '../../support/history/recorded-network.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { overlay } from '../../unit/query/trace/helpers.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const VIEWPORTS = [
  { width: 1440, height: 900 },
  { width: 390, height: 844 },
]

let synthetic: SyntheticConsole
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  const fabric = new SyntheticFabric(synthetic.fixture, { spines: 2, leaves: 2, servers: 2, exits: 0 })
  synthetic.fixture.observe(NOW - HOUR, 'cluster', 'cluster', 'validation bgp', {
    check: 'bgp',
    every: HOUR,
    at: NOW - HOUR,
    verdict: 'passed',
    judged: 8,
    failed: 0,
    unknown: 0,
  })
  fabric.cut(NOW - 1200 * SECOND, 'leaf01', 'swp51')
  synthetic.traceNetwork = overlay()
    .drop('route', ({ hostname, row }) => hostname === 'spine01' && row.prefix === '10.0.0.12/32')
    .reader()
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

async function createPage(): Promise<Page> {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(async () => {
    await page.context().close()
    expect(errors).toEqual([])
  })
  await page.clock.install({ time: NOW })
  return page
}

it('draws the ports and the tunnel of a trace, and the reason at the hop that drops', async () => {
  const page = await createPage()
  await page.goto('/trace?from=server01&to=172.16.10.102')
  await page.getByRole('heading', { name: 'Dropped at spine01 on 1 of 2 paths' }).waitFor()
  const forward = page.getByRole('region', { name: 'Forward path' })
  const port = forward.getByRole('link', { name: 'swp51' })
  expect(await port.getAttribute('href')).toBe('/node?hostname=leaf01&interface=swp51')
  expect(await forward.getByText('VXLAN VNI 10 10.0.0.11 → 10.0.0.12').count()).toBe(1)
  expect(await page.locator('.trace-hop.bad').allTextContents()).toEqual([
    expect.stringMatching(/spine01.*no route/),
  ])
  const destination = page.getByLabel('Destination')
  await destination.fill('2001:0db8:aaaa:bbbb:cccc:dddd:eeee:0001')
  for (const viewport of VIEWPORTS) {
    await page.setViewportSize(viewport)
    await forward.locator(viewport.width > 720 ? '.across' : '.down').waitFor()
    expect(await forward.locator('.trace-links path').count()).toBe(5)
    expect(await destination.evaluate((input) => input.scrollWidth - input.clientWidth), 'clipped').toBe(0)
    expect(await page.locator('html').evaluate((html) => html.scrollWidth)).toBe(viewport.width)
  }
  expect(await findA11yViolations(page)).toEqual([])
})

it('draws the history of a path, in which a drop of two seconds is visible and leads to its trace', async () => {
  const recorded = new RecordedNetwork(overlay())
  onTestFinished(() => recorded.close())
  const route = { vrf: 'default', prefix: '10.0.0.12/32', metric: 0, protocol: 'static', type: 'blackhole' }
  const usual = recorded.network
    .rows('route')
    .find(({ hostname, row }) => hostname === 'leaf01' && row.prefix === route.prefix)!.row
  recorded.remove(NOW - 1800 * SECOND, 'leaf01', 'route', usual)
  recorded.put(NOW - 1798 * SECOND, 'leaf01', 'route', usual)
  recorded.remove(NOW - 600 * SECOND, 'spine01', 'route', usual)
  recorded.put(NOW - 600 * SECOND, 'spine01', 'route', route)
  synthetic.traceHistory = recorded.history
  const page = await createPage()
  await page.goto('/trace?from=server01&to=172.16.10.102')
  await page.getByRole('link', { name: 'Last 2h' }).click()
  const drop = page.getByRole('figure').getByRole('link', { name: /^dropped for 2s/ })
  await drop.waitFor()
  expect(await page.getByRole('list', { name: 'Intervals' }).getByRole('listitem').allTextContents()).toEqual(
    [/unknown for 1h/, /worked/, /±1s.*dropped for 2s.*change: leaf01 route/, /worked/, /partly dropped/].map(
      (text) => expect.stringMatching(text),
    ),
  )
  for (const viewport of VIEWPORTS) {
    await page.setViewportSize(viewport)
    await expect.poll(() => page.locator('html').evaluate((html) => html.scrollWidth)).toBe(viewport.width)
    expect((await drop.boundingBox())!.width).toBeGreaterThan(5)
  }
  expect(await findA11yViolations(page)).toEqual([])
  await drop.click()
  expect(new URL(page.url()).searchParams.get('around')).toBe('2026-11-23T14:30:00.000Z')
})

it('shows the cause and the failures of a check on the first screen, and keeps its history current', async () => {
  const page = await createPage()
  const { promise: released, resolve: release } = Promise.withResolvers<void>()
  await page.route(/explain=true/, (route) => released.then(() => route.continue()))
  await page.goto('/validation/bgp')
  const cause = page.getByRole('region', { name: 'Probable cause' })
  const failures = page.getByRole('region', { name: 'Failures' })
  // A slow search for the cause does not hold back the failures.
  await cause.getByText('Searching history').waitFor()
  expect(await failures.count()).toBe(1)
  release()
  await cause.getByText(/link swp5?1: state: up -> down/).waitFor()
  const links = await cause
    .getByRole('link')
    .evaluateAll((all) => all.map((link) => link.getAttribute('href')))
  expect(links.map((link) => decodeURIComponent(link!))).toEqual([
    expect.stringMatching(/^\/node\?hostname=(leaf01&interface=swp51|spine01&interface=swp1)$/),
    '/compare?from=2026-11-23T14:39:30Z&to=2026-11-23T14:40:30Z',
  ])
  expect(await failures.getByText('Interface down').count()).toBe(2)
  for (const viewport of VIEWPORTS) {
    await page.setViewportSize(viewport)
    const above = (await cause.boundingBox())!
    const below = (await failures.boundingBox())!
    expect(above.y).toBeLessThan(below.y)
    expect(below.y + below.height).toBeLessThan(viewport.height)
  }
  await failures.getByRole('button', { name: 'Show as a table' }).click()
  await failures.getByRole('cell', { name: 'leaf01' }).first().waitFor()

  await page.getByRole('img', { name: 'Last 24 hours: passed in 1' }).waitFor()
  synthetic.fixture.observe(NOW - SECOND, 'cluster', 'cluster', 'validation bgp', {
    check: 'bgp',
    every: HOUR,
    at: NOW,
    verdict: 'failed',
    judged: 8,
    failed: 2,
    unknown: 0,
  })
  const refresh = page.waitForRequest(/validation-history/)
  await page.clock.fastForward('03:00')
  expect((await refresh).url()).toContain('name=bgp&between=15m')
  await page.getByRole('img', { name: 'Last 24 hours: failed in 1, passed in 1' }).waitFor()
})

it('shows a test without items as not applicable if its check has a verdict', async () => {
  const page = await createPage()
  await page.goto('/validation/mtu')
  const test = page.getByRole('region', { name: 'Tests' }).getByText('VLAN interface').locator('..')
  expect(await test.innerText()).toBe('VLAN interface: not applicable\nnothing to check')
})

it('lists the continuous results until all checks have run, and then follows them', async () => {
  const page = await createPage()
  let result = { check: 'bgp', verdict: 'failed', judged: 99, failed: 9, unknown: 0, time: 0 }
  // A fake response, because the synthetic console evaluates no alerts.
  await page.route('**/alerts?all=true', (route) =>
    route.fulfill({ json: { alerts: [], evaluation: createEvaluation({ checks: [result] }) } }),
  )
  const { promise: released, resolve: release } = Promise.withResolvers<void>()
  let runCount = 0
  await page.route('**/check-all', (route) => {
    runCount++
    return released.then(() => route.continue())
  })
  await page.goto('/validation')
  await page.getByRole('link', { name: /^bgp .* 99 checked, 9 failed/ }).waitFor()
  const mark = page.getByText(/latest results of the continuous checks/)
  expect(await mark.count()).toBe(1)
  release()
  await page.getByRole('link', { name: /^bgp .* checked, 2 failed/ }).waitFor()
  expect(await mark.count()).toBe(0)

  result = { ...result, verdict: 'passed', failed: 0, time: (NOW + HOUR) / 1000 }
  await page.clock.fastForward('01:00:00')
  await page.getByRole('link', { name: /^bgp .* passed 99 checked$/ }).waitFor()
  expect(runCount).toBe(1)
})

it('leads a failed trace and a search with the alert that was open at the selected time', async () => {
  const since = NOW - 600 * SECOND
  const alert = {
    state: 'firing',
    severity: 'CRITICAL',
    hostname: 'leaf02',
    since,
    firedAt: since,
    conditions: [],
  }
  const record = (id: string, fields: object) =>
    synthetic.fixture.observe(since, 'cluster', 'cluster', `alert ${id}`, {
      ...alert,
      id,
      ...fields,
    } as never)
  record('1', {
    summary: 'the route to 10.0.0.12/32 is missing',
    cause: { hostname: 'leaf02', text: 'config frr: removed: network 10.0.0.12/32', time: since },
    affected: ['server02'],
    losses: [{ from: ['server01'], to: ['server02'] }],
  })
  record('2', { hostname: 'spine01', summary: 'spine01 has lost a fan' })
  const page = await createPage()
  await page.goto('/trace')
  await page.locator('[name=from]:focus').fill('server01')
  await page.getByLabel('Destination').fill('172.16.10.102')
  await page.getByRole('button', { name: 'Trace' }).click()
  const related = page.getByRole('region', { name: 'Related alerts' })
  const cause = related.getByText('removed: network 10.0.0.12/32')
  await page.getByText('The probable cause is on leaf02.').waitFor()
  expect(await related.getByRole('link').evaluateAll((all) => all.map((one) => one.pathname))).toEqual([
    '/alerts/1',
  ])
  for (const viewport of VIEWPORTS) {
    await page.setViewportSize(viewport)
    const { y, height } = (await cause.boundingBox())!
    expect(y + height).toBeLessThan(viewport.height)
  }
  expect(await findA11yViolations(page)).toEqual([])

  await page.goto('/search?q=server02&around=5m')
  await cause.waitFor()
  await page.getByText('It is cut off').waitFor()
  const pastAlerts = page.waitForResponse(/alerts.*around=15m/)
  await page.goto('/search?q=server02&around=15m')
  await pastAlerts
  await page.getByRole('heading', { name: /^server02 is cabled/ }).waitFor()
  expect(await related.count()).toBe(0)
})
