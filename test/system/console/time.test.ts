import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBrowser } from '../../../lab/util/browser.ts'
import { queryWarnings } from '../../../src/protocol/messages/query-warnings.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { BEGIN, SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const MINUTE = 60 * SECOND

let synthetic: SyntheticConsole
let browser: Browser
let page: Page

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  const fabric = new SyntheticFabric(synthetic.fixture, { spines: 1, leaves: 2, servers: 2, exits: 0 })
  const addLine = (at: number, section: string, line: string, position: number) => {
    const keys = { source: 'frr', section, line }
    synthetic.fixture.add(at, 'leaf01', {
      config: { ...keys, moves: 0 },
      'config-order': { ...keys, position },
    })
  }
  addLine(BEGIN, '', 'router bgp 65001', 1)
  addLine(BEGIN, 'router bgp 65001', 'timers bgp 3 9', 2)
  addLine(NOW - 21 * MINUTE, 'router bgp 65001', 'neighbor swp51 shutdown', 3)
  const routes = Array.from({ length: 2100 }, (_, i) => ({
    vrf: 'default',
    prefix: `10.9.${i >> 8}.${i & 255}/32`,
    type: 'unicast',
    metric: 20,
    origin: false,
    protocol: 'bgp',
    nexthops: ['swp51'],
  }))
  synthetic.fixture.add(NOW - 21 * MINUTE, 'leaf01', { route: routes })
  fabric.cut(NOW - 20 * MINUTE, 'leaf01', 'swp51')
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
  page = await browser.newPage({ baseURL: synthetic.address, timezoneId: 'Europe/Berlin' })
  // The browser's clock is three hours fast.
  await page.clock.setFixedTime(NOW + 3 * HOUR)
  // A fake snapshot: the synthetic server has no settings.
  await page.route(/\/api\/.*around=before-change/, (route) =>
    route.continue({ url: route.request().url().replace('before-change', '2026-11-23T14:45:00Z') }),
  )
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

const getAround = () => new URL(page.url()).searchParams.get('around')
const getLinkAge = () => page.getByRole('listitem').filter({ hasText: 'admin up' }).locator('time').first()
const readRows = (name: string) => page.getByRole('list', { name }).getByRole('listitem').allTextContents()

async function enterTime(text: string): Promise<void> {
  await page.getByLabel('Time', { exact: true }).fill(text)
  await page.keyboard.press('Enter')
}

it("counts ages on the server's clock, and from a time that is entered in the chosen zone", async () => {
  await page.goto('/events')
  expect(await getLinkAge().textContent()).toBe('20m:0s ago')
  expect(await getLinkAge().getAttribute('title')).toBe('2026-11-23 15:40:00 +01:00')

  await page.getByRole('button', { name: 'Time: Live' }).click()
  for (const [text, reason] of [
    ['2026-11-23 17:00', 'it is in the future'],
    ['no-such-snapshot', 'Invalid time "no-such-snapshot"'],
    ['1w', 'history on this server starts at 2026-11-21 16:00:00 +01:00'],
  ] as const) {
    await enterTime(text)
    await page.getByRole('alert').getByText(reason).waitFor()
    expect(getAround()).toBeNull()
  }
  expect(await findA11yViolations(page)).toEqual([])
  await page.locator('[type=datetime-local]').fill('2026-11-23T15:50')
  await page.getByRole('button', { name: 'Show', exact: true }).click()
  await page.getByText('Showing the past: 2026-11-23 15:50:00 +01:00').waitFor()
  expect(getAround()).toBe('2026-11-23T14:50:00Z')
  await expect.poll(() => getLinkAge().textContent()).toBe('10m:0s ago')

  await page.getByRole('button', { name: 'Time: Past' }).click()
  await page.getByLabel('UTC', { exact: true }).check()
  await page.getByText('Showing the past: 2026-11-23 14:50:00 UTC').waitFor()
  await enterTime('before-change')
  await page.getByText('Showing the past: 2026-11-23 14:45:00 UTC').waitFor()
  expect(getAround()).toBe('before-change')
  await expect.poll(() => getLinkAge().textContent()).toBe('5m:0s ago')

  await page.getByRole('button', { name: 'Back to live' }).click()
  await expect.poll(() => getLinkAge().textContent()).toBe('20m:0s ago')
})

it('keeps live ages counting', async () => {
  await page.goto('/events')
  await getLinkAge().waitFor()
  // Otherwise the next response would set the clock back to the fixed time of the synthetic server.
  await page.context().setOffline(true)
  await page.clock.setFixedTime(NOW + 3 * HOUR + MINUTE)
  await expect.poll(() => getLinkAge().textContent()).toBe('21m:0s ago')
  await page.context().setOffline(false)
})

it('shows an error in place of the page for an invalid time in the URL', async () => {
  await page.goto('/events?around=2026-02-30')
  await page.getByText('there is no such date').waitFor()
  expect(await page.getByRole('heading', { name: 'Events' }).count()).toBe(0)
})

it('shows a note that several responses carry once', async () => {
  // A fake stalled replica, whose data is older in each response.
  let seconds = 0
  await page.route(/\/api\/v1\/(?!openapi)/, async (route) => {
    const response = await route.fetch()
    const json = await response.json()
    const stale = queryWarnings.toMessage(queryWarnings.create('stale', { seconds: ++seconds }))
    await route.fulfill({ response, json: { ...json, notes: [...(json.notes ?? []), stale] } })
  })
  onTestFinished(() => page.unrouteAll({ behavior: 'ignoreErrors' }))
  await page.goto('/node?hostname=leaf01&around=1m', { waitUntil: 'networkidle' })
  await expect.poll(() => page.getByText(/^STALE: /).count()).toBe(1)
  expect(await page.locator('.remarks[hidden]').count(), 'banners that held it back').toBeGreaterThan(0)
  expect(await page.getByText(/^PAST: /).count()).toBe(0)
})

it('compares from the start of history if that is later, with the configuration as text', async () => {
  await page.goto('/compare?from=1w')
  await page.getByText('This is as far back as history reaches.').waitFor()
  await expect
    .poll(() => readRows('leaf01 frr'))
    .toEqual(['router bgp 65001', '  timers bgp 3 9', '+  neighbor swp51 shutdown'])
  expect((await readRows('Interfaces'))[0]).toMatch(/^~leaf01swp51state up → down/)
  // More routes than a result can hold are counted, and do not displace the other differences.
  await page.getByText(/^Routes \+2100.*Listed separately/).waitFor()
  expect(await readRows('BGP sessions')).toHaveLength(2)
  expect(await findA11yViolations(page)).toEqual([])
})
