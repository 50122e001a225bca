import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { ALERT_KEY_PREFIX } from '../../../src/protocol/alerts/alert.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { ageOut, createEdgeNetwork, DB } from '../../support/query/edge-network.ts'
import { HOUR, NOW } from '../../support/query/fake-reader.ts'
import { buildInterfaceSample, createFakeSamples } from '../../support/query/fake-samples.ts'
import { createAlert, createCondition } from '../../support/query/sample-alerts.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

let synthetic: SyntheticConsole
let fabric: SyntheticFabric
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  fabric = new SyntheticFabric(synthetic.fixture, { spines: 2, leaves: 4, servers: 4, exits: 1 })
  const since = NOW - HOUR
  const conditions = [
    createCondition(since, { name: 'mtu', scope: 'link', message: 'MTU Mismatch (1400, 9216)' }),
  ]
  const alert = JSON.parse(JSON.stringify(createAlert('3', since, { conditions })))
  synthetic.fixture.observe(since, 'cluster', 'cluster', `${ALERT_KEY_PREFIX}3`, alert)
  const probe = {
    vrf: 'default',
    source: '10.1.0.1',
    kind: 'host',
    state: 'lossy',
    lossPercent: 20,
    rttMs: 1,
  }
  synthetic.fixture.add(since, 'server01', {
    probe: [3, 4].map((i) => ({ ...probe, target: `10.1.0.${i}`, targetHostname: `server0${i}` })),
  })
  const busy = { swp52: { tx_bytes: 72 * 1.875e7, speed_mbps: 1000 } }
  synthetic.extraSources = {
    samples: createFakeSamples({ interfaces: { leaf03: buildInterfaceSample(NOW, busy) } }),
  }
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

async function visitTopology(): Promise<Page> {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(async () => {
    expect(errors).toEqual([])
    await page.context().close()
  })
  await page.clock.install({ time: NOW })
  await page.goto('/topology')
  await page.getByRole('list', { name: 'Nodes' }).waitFor({ state: 'attached' })
  return page
}

const readLegend = (page: Page) =>
  page.getByRole('list', { name: 'Links' }).getByRole('listitem').allTextContents()

it('shows a failing check, probe loss, utilization and ports, and links to their details', async () => {
  const page = await visitTopology()
  const map = page.getByRole('region', { name: 'Map' })
  expect(await readLegend(page)).toEqual(['19 up', '1 failing a check', '1 at 50% or more'])
  expect(await map.locator('text').allTextContents()).toEqual(
    expect.arrayContaining(['swp51', 'eth1', '72%']),
  )
  expect(await map.getByRole('link', { name: /MTU Mismatch/ }).getAttribute('href')).toBe('/alerts/3')
  await map.getByRole('link', { name: 'server01 20% loss' }).waitFor()
  const links = await page.getByRole('region', { name: 'Link problems' }).getByRole('link').all()
  expect(await Promise.all(links.map((link) => link.getAttribute('href')))).toEqual([
    ...['/node?hostname=leaf01', '/node?hostname=leaf01&interface=swp51'],
    ...['/node?hostname=spine01', '/node?hostname=spine01&interface=swp1', '/alerts/3', '/validation/mtu'],
  ])
  expect(await page.getByRole('region', { name: 'Probe loss' }).getByRole('listitem').count()).toBe(2)
  expect(await findA11yViolations(page)).toEqual([])
})

it('zooms and pans, keeps the view while polling, and leaves the wheel to the page', async () => {
  const page = await visitTopology()
  await page.setViewportSize({ width: 900, height: 600 })
  const map = page.getByRole('region', { name: 'Map' })
  const reset = page.getByRole('button', { name: /^Reset zoom/ })
  const expectZoom = (percent: number) => expect.poll(() => reset.textContent()).toBe(`${percent}%`)
  const node = map.getByRole('link', { name: 'spine02', exact: true })
  const locate = async () => {
    const { x, y, width, height } = (await node.boundingBox())!
    return { x: x + width / 2, y: y + height / 2 }
  }
  await node.hover()
  await page.mouse.wheel(0, 40)
  await expect.poll(() => page.evaluate('scrollY')).toBe(40)
  await expectZoom(100)

  // The point under the pointer stays in place.
  const start = await locate()
  await page.mouse.move(start.x, start.y)
  await page.keyboard.down('Control')
  await page.mouse.wheel(0, -100)
  await page.keyboard.up('Control')
  await expectZoom(123)
  const zoomed = await locate()
  expect(Math.hypot(zoomed.x - start.x, zoomed.y - start.y)).toBeLessThan(3)

  await page.mouse.down()
  await page.mouse.move(start.x + 60, start.y - 30, { steps: 3 })
  await page.mouse.up()
  const dragged = await locate()
  expect(Math.hypot(dragged.x - zoomed.x - 60, dragged.y - zoomed.y + 30)).toBeLessThan(3)
  expect(new URL(page.url()).search).toBe('')

  fabric.cut(NOW - 5000, 'leaf02', 'swp51')
  await page.clock.fastForward(11_000)
  await expect.poll(() => readLegend(page)).toContain('1 down')
  expect(await locate()).toEqual(dragged)

  await map.press('0')
  await expectZoom(100)
  await map.press('+')
  await expectZoom(150)
  await page.getByRole('button', { name: 'Zoom in' }).click()
  await expectZoom(225)
  await page.setViewportSize({ width: 390, height: 844 })
  await expect.poll(() => page.evaluate('document.documentElement.scrollWidth')).toBe(390)
  await reset.click()
  await expectZoom(100)
})

it('follows a lost host without an agent from the overview to the map and the search', async () => {
  const network = await createEdgeNetwork({ hasNat: true }).learn()
  synthetic.traceNetwork = ageOut(network).change('leaf02', 'swp7', { master: 'br20' }).reader()
  onTestFinished(() => {
    synthetic.traceNetwork = undefined
  })
  const page = await visitTopology()
  const nodes = page.getByRole('list', { name: 'Nodes' })
  await nodes.getByRole('link', { name: 'Internet' }).waitFor()
  await nodes.getByRole('link', { name: `${DB.ip} lost` }).click()
  const list = page.getByLabel('Endpoints without an agent')
  await list.getByText('Behind leaf02 swp7: lost').waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  await list.getByRole('link', { name: DB.ip }).click()
  await page.getByText(`${DB.ip} is a host without an agent, behind leaf02 swp7`).waitFor()
  await page.goto('/')
  const status = page.getByLabel('Network status')
  await status.getByText(/Verified: \d+ of \d+ endpoints, \d+ of \d+ paths/).waitFor()
  await status.getByRole('link', { name: /^Show the other/ }).click()
  await page.getByRole('row').filter({ hasText: DB.ip }).filter({ hasText: 'lost' }).first().waitFor()
})
