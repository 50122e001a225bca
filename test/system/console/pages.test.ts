import { join, resolve } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBrowser, openPage } from '../../../lab/util/browser.ts'
import { withBuiltinValidations } from '../../../src/model/settings/validation.ts'
import { hasBrowser, needsBrowser, obstaclesOn } from '../../support/browser.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { MadeUpConsole, MadeUpFabric, twoWays } from './made-up.ts'

const { NETQ_PICTURES } = process.env
/** Where the pictures of the documents are to be written, such as docs/console; undefined: nowhere. */
const PICTURES = NETQ_PICTURES && resolve(import.meta.dirname, '../../..', NETQ_PICTURES)

const PAGES = {
  cluster: ['/cluster', 'failover: the master was lost'],
  topology: ['/topology', 'spine01 swp1 is down'],
  node: ['/node?hostname=leaf01', 'Interface down'],
  network: ['/network/bgp?sort=state', 'leaf01'],
  validation: ['/validation', '72 judged, 2 failed'],
  check: ['/validation/bgp', 'What failed'],
  events: ['/events', 'session state changed'],
  compare: ['/compare?from=6h&to=now', 'removed'],
  trace: ['/trace?from=server01&to=10.1.2.101', 'leaf01'],
  terminal: ['/terminal', 'netq'],
} as const
const LOOKS = [
  { name: '', width: 1280, height: 900, colorScheme: 'light' },
  { name: '-phone', width: 390, height: 844, colorScheme: 'dark' },
] as const

let console_: MadeUpConsole
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  console_ = new MadeUpConsole()
  const fabric = new MadeUpFabric(console_.past, { spines: 4, leaves: 8, servers: 16, exits: 0 })
  fabric.cut(NOW - 3 * HOUR, 'server02', 'eth1')
  fabric.cut(NOW - 20 * 60 * SECOND, 'leaf01', 'swp51')
  fabric.silence(NOW - 10 * 60 * SECOND, 'server04')
  for (let hour = 24; hour > 0; hour--)
    for (const { name } of withBuiltinValidations([]).filter(({ name }) => name !== 'upkeep'))
      console_.past.observe(NOW - hour * HOUR, 'cluster', 'cluster', `validation ${name}`, {
        ...{ check: name, every: HOUR, at: NOW - hour * HOUR, judged: 72, failed: 0, unknown: 0 },
        verdict: name === 'bgp' && [9, 8, 1].includes(hour) ? 'failed' : 'passed',
      })
  console_.traced = twoWays().reader()
  await console_.start()
  browser = await openBrowser(join(console_.folder, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  console_?.close()
})

it('says on each page of the network that no agent has reported yet', async () => {
  const empty = new MadeUpConsole()
  await empty.start()
  onTestFinished(() => empty.close())
  const { page, errors } = await openPage(browser, empty.address)
  onTestFinished(() => page.context().close())
  const { cluster, node, terminal, ...others } = PAGES
  for (const [path] of Object.values(others)) {
    await page.goto(path)
    await page.getByText(/^NO AGENTS/).waitFor()
  }
  expect(errors).toEqual([])
})

it.for(Object.entries(PAGES).map(([name, page], i) => [name, ...page, i % 2 === 1] as const))(
  '%s is for everybody, at a desk and on a phone',
  async ([name, path, text, isOdd]) => {
    const { page, errors } = await openPage(browser, console_.address)
    await page.clock.setFixedTime(NOW)
    for (const { name: look, width, height, colorScheme } of LOOKS) {
      await page.setViewportSize({ width, height })
      // All pages have the same colours: each second one is seen in the other ones.
      const other = colorScheme === 'light' ? 'dark' : 'light'
      await page.emulateMedia({ colorScheme: isOdd && !PICTURES ? other : colorScheme })
      await page.goto(path)
      const shown = page.getByRole('main').getByText(text).locator('visible=true').first()
      await shown.waitFor()
      expect(await obstaclesOn(page), look).toEqual([])
      expect(await shown.isVisible(), 'it stays').toBe(true)
      expect(await page.getByText(/^17\d{8}/).count(), 'times in seconds since 1970').toBe(0)
      const beyond = 'document.documentElement.scrollWidth - document.documentElement.clientWidth'
      expect(await page.evaluate(beyond), 'scrolls to the side').toBe(0)
      if (PICTURES) await page.screenshot({ path: join(PICTURES, `${name}${look}.png`), fullPage: true })
    }
    expect(errors).toEqual([])
    await page.context().close()
  },
)
