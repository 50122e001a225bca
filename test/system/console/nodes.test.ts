import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { ALERT_KEY_PREFIX } from '../../../src/protocol/alerts/alert.ts'
import { createAlert, createEvaluation } from '../../support/api-alerts.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const MINUTE = 60 * SECOND
const CUT_AT = NOW - 20 * MINUTE
const SUMMARY = 'leaf01 swp51: <b>link</b> to spine01 is down'
const OVERFLOW = 'document.documentElement.scrollWidth - document.documentElement.clientWidth'

let synthetic: SyntheticConsole
let browser: Browser

function recordAlert(id: string, since: number, fields: object): void {
  const condition = {
    key: 'k',
    source: 'event',
    name: 'Link',
    scope: 'link',
    message: 'down',
    peer: 'spine01',
  }
  const common = { severity: 'ERROR', hostname: 'leaf01', since }
  const alert = { id, ...common, firedAt: since, conditions: [{ ...condition, ...common }], ...fields }
  synthetic.fixture.observe(since, 'cluster', 'cluster', `${ALERT_KEY_PREFIX}${id}`, alert as never)
}

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  const { fixture } = synthetic
  const fabric = new SyntheticFabric(fixture, { spines: 2, leaves: 2, servers: 2, exits: 0 })
  fixture.add(NOW - 30 * HOUR, 'leaf01', {
    address: [
      { address: '192.0.2.11/24', interface: 'eth0', vrf: 'mgmt' },
      { address: '10.0.0.11/32', interface: 'lo', vrf: 'default' },
    ],
  })
  fabric.poll(NOW - 2 * HOUR, 'spine02', {}, [])
  const resolved = { state: 'resolved', severity: 'WARNING', resolvedAt: NOW - 40 * MINUTE }
  recordAlert('1', NOW - 50 * MINUTE, { ...resolved, summary: 'Earlier fault' })
  fixture.observe(NOW - 30 * MINUTE, 'cluster', 'cluster', `${ALERT_KEY_PREFIX}1`, undefined)
  fabric.cut(CUT_AT, 'leaf01', 'swp51')
  recordAlert('2', CUT_AT, { state: 'firing', summary: SUMMARY })
  fabric.silence(NOW - 10 * MINUTE, 'server02')
  synthetic.pendingAgents = [
    { hostname: 'leaf07', since: NOW - MINUTE, asked: NOW, digest: 'ab'.repeat(20), address: '192.0.2.17' },
  ]
  synthetic.extraSources = { devices: async () => [] }
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

/** Opens a page on which the alerts are fully evaluated. */
async function openConsole() {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(() => page.context().close())
  const { alerts } = await (await page.request.get('/api/v1/alerts?all=true')).json()
  await page.route('**/api/v1/alerts?all=true', (route) =>
    route.fulfill({ json: { alerts, evaluation: createEvaluation() } }),
  )
  return { page, errors }
}

const readColumn = (page: Page, selector: string) =>
  page.locator(`.node-table td${selector}`).allTextContents()
const listNames = (page: Page) => readColumn(page, '.node-hostname-cell strong')
const listHealth = (page: Page) => readColumn(page, '.node-health-cell > .state')

it('lists problems first with advice, and can be searched, sorted and shown for an earlier time', async () => {
  const { page, errors } = await openConsole()
  await page.goto('/overview')
  await page.getByRole('link', { name: '1 node waits for approval' }).click()
  await expect
    .poll(() => listHealth(page))
    .toEqual(['Waits for approval', 'Fault', 'Not reporting', 'Affected', ...Array(3).fill('Healthy')])
  const readRow = (name: string) => page.getByRole('row', { name: new RegExp(`^${name}`) }).textContent()
  await expect
    .poll(() => readRow('leaf01'))
    .toMatch(/leaf\?192.0.2.11 eth010.0.0.11 loCumulus LinuxSN2410.*<b>link/)
  expect(await readRow('server02')).toMatch(/No heartbeat for 10m.*netq config show server/)
  expect(await readRow('leaf07')).toMatch(/ABAB-ABAB-ABAB-ABAB.*Approve/)

  expect(await page.getByRole('columnheader', { name: 'NTP sync' }).count()).toBe(0)
  await page.getByLabel('Agent details').check()
  await page.getByRole('columnheader', { name: 'NTP sync' }).waitFor()
  for (const width of [390, 1261, 1440]) {
    await page.setViewportSize({ width, height: 900 })
    expect(await page.evaluate(OVERFLOW), `overflow at ${width} px`).toBe(0)
    expect(await findA11yViolations(page)).toEqual([])
  }
  await page.getByLabel('Search nodes').fill('spine0')
  await page.getByRole('button', { name: 'Node', exact: true }).click()
  await page.getByRole('button', { name: /^Node/ }).click()
  await expect.poll(() => listNames(page)).toEqual(['spine02', 'spine01'])
  await page.getByLabel('Search nodes').fill('10.9.9.9')
  await page.getByRole('link', { name: 'Search the whole network' }).waitFor()

  await page.goto('/nodes?around=3h')
  await expect.poll(() => listHealth(page)).toEqual(Array(6).fill('Reporting'))
  expect(errors).toEqual([])
})

it('shows no node as healthy once its poll fails, and says how to add the first node', async () => {
  const { page } = await openConsole()
  await page.clock.install({ time: NOW })
  await page.goto('/nodes')
  await expect.poll(() => listHealth(page)).toContain('Healthy')
  await page.route('**/api/v1/node-summary', (route) => route.abort())
  await page.clock.fastForward(11 * SECOND)
  await expect.poll(() => listHealth(page)).toContain('Unknown')
  expect(await listHealth(page)).not.toContain('Healthy')

  await page.route('**/api/v1/node-summary', (route) => route.fulfill({ json: { 'node-summary': [] } }))
  await page.reload()
  await page.getByRole('link', { name: 'Create the install line' }).waitFor()
})

it('shows no node as healthy while an alert cannot name all its nodes', async () => {
  const { page } = await openConsole()
  const alerts = [createAlert({ omittedConditions: 200 })]
  await page.route('**/api/v1/alerts?all=true', (route) =>
    route.fulfill({ json: { alerts, evaluation: createEvaluation() } }),
  )
  await page.goto('/nodes')
  await page.getByText('An alert has too many nodes to name them all').waitFor()
  expect(await listHealth(page)).not.toContain('Healthy')
})

it('offers a reader neither approval nor the setup', async () => {
  const { page } = await openConsole()
  await page.route('**/console/session', async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), administers: false, role: 'reader' } }),
  )
  await page.goto('/nodes')
  await page.getByText('Only administrators can approve nodes.').waitFor()
  const offers = page.getByRole('button', { name: 'Approve' }).or(page.getByText('Add nodes'))
  expect(await offers.count()).toBe(0)
})

it("opens a node's page with its facts and changes, and marks its alerts and changes on the charts", async () => {
  const { page, errors } = await openConsole()
  const from = (NOW - HOUR) / 1000
  const series = Array.from({ length: 120 }, (_, i) => ({
    resource: 'cpu',
    time: from + 30 * i,
    average: i % 40,
  }))
  await page.route('**/api/v1/resource-series?*', (route) =>
    route.fulfill({ json: { from, to: NOW / 1000, stepSeconds: 30, 'resource-series': series } }),
  )
  await page.goto('/node?hostname=leaf01')
  await expect
    .poll(() => page.getByLabel('System information').textContent())
    .toMatch(/^Roleleaf\?Addresses192.0.2.11.*Neighborsleaf02.*spine01spine02/)
  await page.getByRole('region', { name: 'Changes in the last 24 hours' }).getByText('link swp51').waitFor()

  const chart = page.getByRole('region', { name: 'CPU' })
  const handles = chart.getByRole('button', { name: /marks? on CPU/ })
  await expect.poll(() => handles.allTextContents()).toEqual(['1', '4'])
  const plot = (await chart.locator('.u-over').boundingBox())!
  const span = (await chart.locator('.node-mark-bad').boundingBox())!
  expect((span.x - plot.x) / plot.width).toBeCloseTo(2 / 3, 2)
  expect(span.width / plot.width).toBeCloseTo(1 / 3, 2)
  expect(await chart.locator('.node-mark-change').count()).toBe(3)

  await handles.first().hover()
  await chart.getByRole('link', { name: 'Earlier fault' }).hover()
  expect(await findA11yViolations(page)).toEqual([])
  await page.mouse.move(0, 0)
  await expect.poll(() => chart.getByRole('link').count()).toBe(0)
  await handles.last().press('Enter')
  await chart.getByRole('link', { name: SUMMARY }).waitFor()
  await page.keyboard.press('Tab')
  await page.keyboard.press('Enter')
  await page.waitForURL('/alerts/2')

  await page.goBack()
  await expect.poll(() => handles.count()).toBe(2)
  await handles.last().dispatchEvent('click')
  await chart.getByRole('link', { name: 'link swp51' }).click()
  await page.getByRole('cell', { name: 'swp51' }).first().waitFor()
  expect(new URL(page.url()).searchParams.get('between')).toBe('2026-11-23T14:39:00Z')
  expect(errors).toEqual([])
})
