import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { withBuiltinValidations } from '../../../src/settings/validations/schema.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { buildEcmpNetwork, SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const PAGES = {
  overview: ['/overview', '1 agent rotten: server04'],
  cluster: ['/cluster', 'failover: the master was lost'],
  topology: ['/topology', 'leaf01 swp51 is down'],
  node: ['/node?hostname=leaf01', 'Interface down'],
  network: ['/network/bgp?sort=state', 'leaf01'],
  validation: ['/validation', '72 checked, 2 failed'],
  check: ['/validation/bgp', 'Failures'],
  events: ['/events', 'session state changed'],
  compare: ['/compare?from=6h&to=now', 'removed'],
  trace: ['/trace?from=server01&to=10.1.2.101', 'leaf01'],
  terminal: ['/terminal', 'netq'],
} as const
const VIEWPORTS = [
  { width: 1280, height: 900, colorScheme: 'light' },
  { width: 390, height: 844, colorScheme: 'dark' },
] as const

let synthetic: SyntheticConsole
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  const fabric = new SyntheticFabric(synthetic.fixture, { spines: 4, leaves: 8, servers: 16, exits: 0 })
  fabric.cut(NOW - 3 * HOUR, 'server02', 'eth1')
  fabric.cut(NOW - 20 * 60 * SECOND, 'leaf01', 'swp51')
  fabric.silence(NOW - 10 * 60 * SECOND, 'server04')
  for (let hour = 24; hour > 0; hour--)
    for (const { name } of withBuiltinValidations([]).filter(({ name }) => name !== 'upkeep'))
      synthetic.fixture.observe(NOW - hour * HOUR, 'cluster', 'cluster', `validation ${name}`, {
        check: name,
        every: HOUR,
        at: NOW - hour * HOUR,
        judged: 72,
        failed: 0,
        unknown: 0,
        verdict: name === 'bgp' && [9, 8, 1].includes(hour) ? 'failed' : 'passed',
      })
  synthetic.traceNetwork = buildEcmpNetwork().reader()
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

it('every network page warns when no agent has reported yet', async () => {
  const empty = new SyntheticConsole()
  await empty.start()
  onTestFinished(() => empty.close())
  const { page, errors } = await openBlankPage(browser, empty.address)
  onTestFinished(() => page.context().close())
  const { cluster, node, terminal, ...others } = PAGES
  for (const [path] of Object.values(others)) {
    await page.goto(path)
    await page.getByText(/^NO AGENTS/).waitFor()
  }
  expect(errors).toEqual([])
})

it.for(Object.entries(PAGES).map(([name, page], i) => [name, ...page, i % 2 === 1] as const))(
  'the %s page is accessible, on a desktop and on a phone',
  async ([name, path, text, isOdd]) => {
    const { page, errors } = await openBlankPage(browser, synthetic.address)
    await page.clock.setFixedTime(NOW)
    for (const { width, height, colorScheme } of VIEWPORTS) {
      await page.setViewportSize({ width, height })
      // All pages share one palette, so alternate pages cover the other color scheme.
      const other = colorScheme === 'light' ? 'dark' : 'light'
      await page.emulateMedia({ colorScheme: isOdd ? other : colorScheme })
      await page.goto(path)
      const shown = page.getByRole('main').getByText(text).locator('visible=true').first()
      await shown.waitFor()
      expect(await findA11yViolations(page), `${name} at ${width} px`).toEqual([])
      expect(await shown.isVisible(), 'the content stays visible').toBe(true)
      expect(await page.getByText(/^17\d{8}/).count(), 'raw epoch timestamps').toBe(0)
      const overflow = 'document.documentElement.scrollWidth - document.documentElement.clientWidth'
      expect(await page.evaluate(overflow), 'horizontal overflow').toBe(0)
    }
    expect(errors).toEqual([])
    await page.context().close()
  },
)
