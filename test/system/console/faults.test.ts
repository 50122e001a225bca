import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { ALERT_KEY_PREFIX, type StoredAlert } from '../../../src/protocol/alerts/alert.ts'
import { createEvaluation } from '../../support/api-alerts.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { NOW, SECOND } from '../../support/query/fake-reader.ts'
import { createAlert, createCondition } from '../../support/query/sample-alerts.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const MINUTE = 60 * SECOND
const SINCE = NOW - 10 * MINUTE
const FAULT = 'leaf03 VNI 10: EVPN: not advertised'
const victims = ['server03', 'server04']
const OUTAGE = createAlert('1', SINCE, {
  severity: 'CRITICAL',
  hostname: 'leaf03',
  summary: `${FAULT}; affects 2 nodes`,
  headline: { fault: FAULT, loss: { victims, victimCount: 2, service: 'connectivity' } },
  cause: { hostname: 'leaf03', text: 'config frr: removed: advertise-all-vni', time: SINCE },
  affected: victims,
  losses: [{ from: ['server01'], to: victims }],
  conditions: [
    createCondition(SINCE, { name: 'evpn', hostname: 'leaf03', interface: undefined, message: FAULT }),
  ],
})
const CUT = createAlert('2', SINCE, { summary: 'leaf01 swp51 to spine01 swp1 is down' })

let synthetic: SyntheticConsole
let browser: Browser

const record = (alert: StoredAlert) =>
  synthetic.fixture.observe(
    SINCE,
    'cluster',
    'cluster',
    ALERT_KEY_PREFIX + alert.id,
    JSON.parse(JSON.stringify(alert)),
  )

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  const fabric = new SyntheticFabric(synthetic.fixture, { spines: 2, leaves: 4, servers: 4, exits: 1 })
  for (const alert of [OUTAGE, CUT]) record(alert)
  const probe = { vrf: 'default', source: '10.1.0.1', kind: 'host', state: 'down' }
  synthetic.fixture.add(SINCE, 'server01', {
    probe: [2, 3, 4].map((i) => ({ ...probe, target: `10.1.0.${i}`, targetHostname: `server0${i}` })),
  })
  fabric.cut(SINCE, 'leaf01', 'swp51')
  // This cable, like the loss to server02, has no alert.
  fabric.cut(SINCE + MINUTE, 'leaf04', 'swp52')
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

async function visit(path: string): Promise<Page> {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(async () => {
    expect(errors).toEqual([])
    await page.context().close()
  })
  // The synthetic network has no evaluation.
  const failed = { verdict: 'failed', judged: 8, failed: 1, unknown: 0 } as const
  const evaluation = createEvaluation({
    checks: ['evpn', 'bgp', 'vlan'].map((check) => ({ check, ...failed })),
  })
  await page.route('**/api/v1/alerts?all=true', async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), evaluation, notes: [] } }),
  )
  await page.setViewportSize({ width: 1440, height: 900 })
  await page.goto(path)
  return page
}

const readList = (page: Page, name: string) =>
  page.getByRole('list', { name, exact: true }).getByRole('listitem').allTextContents()

const readMarks = async (page: Page) => ({
  culprits: await page.locator('.node.culprit .name').allTextContents(),
  victims: await page.locator('.node.victim .name').allTextContents(),
  lostPaths: await page
    .locator('.lines g:has(.lost)')
    .evaluateAll((all) => all.map((g) => g.getAttribute('data-ends'))),
})
const OUTAGE_MARKS = { culprits: ['leaf03'], victims, lostPaths: ['server01 server03', 'server01 server04'] }

it('says each fault once on the overview, victims first, and still shows what no alert accounts for', async () => {
  const page = await visit('/')
  await page.locator('.node.culprit').first().waitFor()
  expect(await readList(page, 'Alerts')).toEqual([
    expect.stringMatching(
      RegExp(`^server03 and server04 lost connectivity${FAULT}Probable cause: leaf03 config`),
    ),
    expect.stringMatching(/^leaf01 swp51 to spine01 swp1 is downProbable cause/),
  ])
  expect(await page.getByLabel('Network status').getByRole('listitem').allTextContents()).toEqual([
    ...['2 alerts firing', '1 check failed: vlan'],
  ])
  expect(await readList(page, 'Checks')).toEqual([expect.stringMatching(/^vlan1 failed/)])
  await page.getByText('2 checks failed, as the alerts say: evpn, bgp').waitFor()
  expect(await readList(page, 'Link problems without an alert')).toEqual([
    expect.stringMatching(/^leaf04 swp52 to/),
  ])
  expect(await readList(page, 'Probe loss without an alert')).toEqual([
    expect.stringMatching(/^server01 to server02/),
  ])
  const changes = (await page.getByRole('list', { name: 'Changes' }).boundingBox())!
  expect(changes.y + changes.height, 'above the fold').toBeLessThan(900)
  expect(await readMarks(page)).toEqual({ ...OUTAGE_MARKS, culprits: ['leaf01', 'leaf03'] })
  expect(await page.getByRole('link', { name: /^Link down: leaf01/ }).getAttribute('href')).toBe('/alerts/2')
  expect(await findA11yViolations(page)).toEqual([])
})

it('leads from an alert to its fault on the map, and from a link to its alert', async () => {
  const page = await visit('/alerts/1')
  await page.getByRole('link', { name: 'Show on the map' }).click()
  await page.getByRole('link', { name: 'leaf03 cause' }).waitFor()
  await page.getByRole('link', { name: 'server03 affected' }).waitFor()
  expect(await readMarks(page)).toEqual(OUTAGE_MARKS)
  expect(await readList(page, 'Marks of faults')).toEqual([
    'Probable cause',
    'Affected',
    expect.stringMatching(/^Lost path/),
  ])
  const row = page
    .getByRole('region', { name: 'Link problems' })
    .getByRole('row')
    .filter({ hasText: 'leaf01' })
  expect(await row.getByRole('link', { name: `Alert 2: ${CUT.summary}` }).getAttribute('href')).toBe(
    '/alerts/2',
  )
  expect(await row.textContent()).toContain('Probable cause: leaf01 link swp51')
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme })
    expect(await findA11yViolations(page)).toEqual([])
  }
  await page.getByRole('combobox', { name: 'Fault' }).selectOption('2')
  await expect.poll(() => readMarks(page)).toEqual({ culprits: ['leaf01'], victims: [], lostPaths: [] })
  await page.goto('/topology?alert=77')
  await page.getByText('Alert 77 is not open').waitFor()
})

it.each([
  ['interfaces?find=down', 'leaf01.*swp51', 'leaf04.*swp52', '2'],
  ['bgp?find=failed', 'leaf01.*swp51', 'leaf04.*swp52', '2'],
  ['probes', 'server03', 'server02', '1'],
])('links the failing rows of %s to their alert, and no other row', async (query, explained, other, id) => {
  const page = await visit(`/network/${query}`)
  const findLinks = (text: string) =>
    page
      .getByRole('row')
      .filter({ hasText: RegExp(text) })
      .first()
      .locator('a[href^="/alerts/"]')
  expect(await findLinks(explained).getAttribute('href')).toBe(`/alerts/${id}`)
  await page
    .getByRole('row')
    .filter({ hasText: RegExp(other) })
    .first()
    .waitFor()
  expect(await findLinks(other).count()).toBe(0)
})

/** Lists the lines that, as the browser draws them, touch a node other than their ends. */
const FIND_TOUCHED_NODES = `[...document.querySelectorAll('.lines g')].flatMap((line) => {
  const path = line.querySelector('.line')
  const points = Array.from({ length: path.getTotalLength() / 2 }, (_, i) =>
    DOMPoint.fromPoint(path.getPointAtLength(2 * i)).matrixTransform(path.getScreenCTM()),
  )
  return [...document.querySelectorAll('.node')].flatMap((node) => {
    const name = node.querySelector('.name').textContent
    const { left, right, top, bottom } = node.getBoundingClientRect()
    const isTouched = points.some(({ x, y }) => x > left - 2 && x < right + 2 && y > top - 2 && y < bottom + 2)
    return isTouched && !line.dataset.ends.split(' ').includes(name) ? line.dataset.ends + ' at ' + name : []
  })
})`

it.each(['/', '/topology'])('draws no line across a node on a phone, at %s', async (path) => {
  const page = await visit(path)
  await page.setViewportSize({ width: 390, height: 844 })
  await page.reload()
  await expect.poll(() => page.locator('.lines g').count()).toBe(22)
  await expect.poll(() => page.evaluate('document.documentElement.scrollWidth')).toBe(390)
  await expect.poll(() => page.evaluate(FIND_TOUCHED_NODES)).toEqual([])
})
