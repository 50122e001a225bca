import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { ALERT_KEY_PREFIX } from '../../../src/protocol/alerts/alert.ts'
import { createEvaluation } from '../../support/api-alerts.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const CUT_AT = NOW - 20 * 60 * SECOND
const CONDITION = 'leaf01 swp51: <b>link</b> is down'

let synthetic: SyntheticConsole
let browser: Browser

/** Records an alert without a probable cause. */
function recordAlert(id: number, at: number, overrides: object = {}): void {
  const condition = {
    key: 'k',
    source: 'event',
    name: 'Link',
    scope: 'link',
    severity: 'ERROR',
    since: at,
    hostname: 'leaf01',
    interface: 'swp51',
    message: CONDITION,
  }
  synthetic.fixture.observe(at + 10 * SECOND, 'cluster', 'cluster', `${ALERT_KEY_PREFIX}${id}`, {
    id: String(id),
    state: 'firing',
    severity: 'ERROR',
    hostname: 'leaf01',
    summary: `Fault ${id}`,
    since: at,
    firedAt: at + 10 * SECOND,
    conditions: [condition, { ...condition, message: 'The far end is down', isDetail: true }],
    ...overrides,
  } as never)
}

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  const fabric = new SyntheticFabric(synthetic.fixture, { spines: 2, leaves: 2, servers: 2, exits: 0 })
  recordAlert(1, NOW - 9 * HOUR, { state: 'resolved', resolvedAt: NOW - 8 * HOUR })
  synthetic.fixture.observe(NOW - 7 * HOUR, 'cluster', 'cluster', `${ALERT_KEY_PREFIX}1`, undefined)
  fabric.cut(CUT_AT, 'leaf01', 'swp51')
  for (let id = 2; id < 58; id++) recordAlert(id, CUT_AT)
  recordAlert(58, CUT_AT, {
    clearedAt: NOW - 60 * SECOND,
    recurrence: { objects: [], returns: 4 },
  })
  recordAlert(59, CUT_AT)
  recordAlert(60, CUT_AT, {
    severity: 'CRITICAL',
    cause: { hostname: 'leaf02', text: 'mtu: 9216 -> 1400', time: CUT_AT },
  })
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

async function openConsole(): Promise<{ page: Page; errors: string[] }> {
  const opened = await openBlankPage(browser, synthetic.address)
  onTestFinished(() => opened.page.context().close())
  return opened
}

const waitForVerdict = (page: Page, text: string) =>
  page.getByLabel('Network status').getByText(text).waitFor()

it('the files of the first view leave 80 of its 150 KB for data', () => {
  const directory = join(import.meta.dirname, '../../../dist/web')
  const loaded = readdirSync(directory).filter((name) => !/^(deferred|uPlot)/.test(name))
  const sizes = loaded.map((name) => gzipSync(readFileSync(join(directory, name))).length)
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(70_000)
})

it('leads from the landing page to the cause, and reports a failed acknowledgment', async () => {
  const { page, errors } = await openConsole()
  await page.goto('/')
  await waitForVerdict(page, '59 alerts firing')
  const alerts = page.getByRole('list', { name: 'Alerts' }).getByRole('listitem')
  expect(await alerts.count()).toBe(6)
  expect(await alerts.first().textContent()).toContain('Probable cause: leaf02 mtu: 9216 -> 1400')
  await page.getByRole('list', { name: 'Changes' }).getByText('state: up -> down').first().waitFor()
  // The synthetic network has no evaluation, so the count is unconfirmed.
  await expect.poll(() => page.title()).toMatch(/^\(59\?\) Overview/)
  const requested = await page.evaluate('performance.getEntriesByType("resource").map(({ name }) => name)')
  expect(String(requested)).not.toMatch(/openapi|check-all/)

  await page.getByRole('link', { name: 'Fault 59' }).click()
  const cause = page.getByLabel('Probable cause')
  await cause.getByText(CONDITION).waitFor()
  expect(await cause.getByRole('link', { name: 'Port leaf01 swp51' }).getAttribute('href')).toBe(
    '/node?hostname=leaf01&interface=swp51',
  )
  await page
    .getByRole('list', { name: 'Changes' })
    .getByText('state: established -> failed')
    .first()
    .waitFor()
  await page.getByLabel('Comment').fill('optic on order')
  const posted = page.waitForRequest('**/console/action')
  await page.getByRole('button', { name: 'Acknowledge' }).click()
  expect((await posted).postDataJSON().words).toEqual(['ack', 'alert', '59', 'comment', 'optic on order'])
  // The fake cts-auth has no such route.
  await page.getByRole('alert').waitFor()
  expect(await page.getByLabel('Comment').inputValue()).toBe('optic on order')
  await page.setViewportSize({ width: 390, height: 844 })
  expect(await findA11yViolations(page)).toEqual([])
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390)

  await page.getByRole('link', { name: 'All alerts' }).click()
  await page.getByRole('button', { name: 'Show more (9 left)' }).waitFor()
  await page.getByLabel('Filter').fill('leaf02')
  await expect.poll(() => alerts.count()).toBe(1)
  expect(errors).toEqual([])
})

it('folds related conditions, asks before accepting, and lists past alerts on the node', async () => {
  const { page, errors } = await openConsole()
  await page.goto('/')
  await page.getByRole('link', { name: 'Fault 58' }).click()
  const rows = page.getByRole('list', { name: 'Conditions' }).getByRole('listitem')
  await expect.poll(() => rows.count()).toBe(1)
  await page.getByText('flapping, returned 4 times').waitFor()
  await page.getByRole('region', { name: 'Delivery' }).waitFor()
  await page.getByRole('button', { name: 'Show 1 related' }).click()
  await rows.getByText('The far end is down').waitFor()
  const posted = page.waitForRequest('**/console/action')
  await page.getByRole('button', { name: 'Accept and close' }).click()
  await page.getByLabel('Reason').fill('for good')
  expect(await page.getByRole('region', { name: 'Accept alert 58' }).textContent()).toContain('can undo')
  expect(await findA11yViolations(page)).toEqual([])
  await page.getByRole('button', { name: 'Accept alert 58' }).click()
  expect((await posted).postDataJSON().words).toEqual(['accept', 'alert', '58', 'comment', 'for good'])
  expect(errors).toEqual([])
  await page.goto('/node?hostname=leaf01')
  await page.getByRole('list', { name: 'Resolved' }).getByRole('link', { name: 'Fault 1' }).waitFor()
})

it('finds a resolved alert in the history, links to its time, and offers a read-only user no button', async () => {
  const { page } = await openConsole()
  await page.route('**/console/session', (route) =>
    route.fulfill({ json: { user: 'bob', administers: false, role: 'reader' } }),
  )
  await page.goto('/alerts/1')
  expect(await page.getByRole('link', { name: 'Check interfaces' }).getAttribute('href')).toMatch(
    /\?around=20/,
  )
  await page.getByRole('link', { name: 'All alerts' }).click()
  await page.getByRole('link', { name: 'Fault 60' }).waitFor()
  expect(await page.getByRole('button', { name: 'Acknowledge' }).count()).toBe(0)
})

it('offers an operator the buttons of an alert', async () => {
  const { page } = await openConsole()
  await page.route('**/console/session', (route) =>
    route.fulfill({ json: { user: 'bob', administers: false, role: 'operator' } }),
  )
  await page.goto('/alerts/60')
  for (const name of ['Acknowledge', 'Accept and close', /^Silence /])
    await expect(page.getByRole('button', { name }).waitFor()).resolves.toBeUndefined()
})

it('stops showing a healthy network when the server stops responding', async () => {
  const { page } = await openConsole()
  await page.clock.install()
  let isUp = true
  await page.route('**/api/v1/alerts?all=true', (route) =>
    isUp ? route.fulfill({ json: { alerts: [], evaluation: createEvaluation() } }) : route.abort(),
  )
  await page.goto('/no-such-page')
  await waitForVerdict(page, 'The network is healthy')
  await page.getByRole('link', { name: '0 alerts' }).waitFor()
  await page.getByText('Telemetry servers are degraded').waitFor()
  isUp = false
  await page.clock.fastForward(6 * SECOND)
  await waitForVerdict(page, 'Network status unknown')
  await page.getByRole('link', { name: 'Alerts unknown' }).waitFor()
  await page.getByRole('link', { name: 'Open this page on 10.0.0.5' }).waitFor()
  await page.getByRole('list', { name: 'Checks' }).getByText('was passed').waitFor()
})

it('does not show the verdict from before a laptop slept, nor a count after the session ended', async () => {
  const { page } = await openConsole()
  await page.clock.install({ time: NOW })
  let isOnline = true
  // A request without a network stays pending.
  await page.route('**/api/v1/alerts?all=true', async (route) => {
    if (isOnline) await route.fulfill({ json: { alerts: [], evaluation: createEvaluation() } })
  })
  await page.goto('/overview')
  await waitForVerdict(page, 'The network is healthy')
  isOnline = false
  // As after sleep, only the wall clock has advanced.
  await page.clock.setSystemTime(NOW + 8.5 * HOUR)
  await waitForVerdict(page, 'The data is 8h')
  await page.route('**/console/session', (route) => route.fulfill({ status: 401, json: {} }))
  await page.clock.fastForward(6 * SECOND)
  await expect.poll(() => page.title()).toMatch(/^Logged out/)
})
