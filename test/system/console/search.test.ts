import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { SearchableNetwork } from '../../support/query/searchable-network.ts'
import { BEGIN, SyntheticConsole } from './synthetic-console.ts'

let synthetic: SyntheticConsole
let browser: Browser
let page: Page
let errors: string[]

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  new SearchableNetwork(synthetic.fixture, BEGIN).addMovedServer()
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
  ;({ page, errors } = await openBlankPage(browser, synthetic.address))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

const getDialog = () => page.getByRole('dialog', { name: 'Search' })
const waitForAnswer = (hasText: string) => page.getByRole('heading').filter({ hasText }).waitFor()

it('is operated by keyboard, and leaves the keys of fields and the terminal alone', async () => {
  await page.goto('/search')
  const field = page.getByRole('searchbox')
  await field.pressSequentially('10.1.10.0/24')
  expect([await field.inputValue(), await getDialog().count()]).toEqual(['10.1.10.0/24', 0])
  await page.keyboard.press('Control+k')
  await getDialog().waitFor()
  await page.keyboard.press('Escape')
  await getDialog().waitFor({ state: 'detached' })
  expect(await page.evaluate('document.activeElement.name')).toBe('q')

  // A page with results would update them while the requests are counted.
  await page.goto('/search')
  await field.blur()
  await page.keyboard.press('/')
  await getDialog().getByRole('combobox').pressSequentially('l')
  await page.getByRole('option', { name: 'Host leaf02' }).waitFor()
  const queries: string[] = []
  page.on('request', (request) => /\/api\/v1\/(?!alerts)/.test(request.url()) && queries.push(request.url()))
  await page.keyboard.type('EAF')
  expect(await findA11yViolations(page)).toEqual([])
  expect(queries, 'requests while typing').toEqual([])
  await page.keyboard.press('ArrowUp')
  await page.getByRole('option', { name: 'Host leaf02', selected: true }).waitFor()
  await page.keyboard.press('Enter')
  await waitForAnswer('leaf02 reports no LLDP neighbors')

  await page.goto('/terminal')
  await page.getByRole('main').getByRole('textbox').blur()
  for (const key of ['/', 'Control+k']) await page.keyboard.press(key)
  expect(await getDialog().count()).toBe(0)
  expect(errors).toEqual([])
})

it('scans more than a day of history only on request', async () => {
  const rangeDays = new Set<number>()
  page.on('request', (request) => {
    const { between, and } = Object.fromEntries(new URL(request.url()).searchParams)
    if (between && and) rangeDays.add((Date.parse(and) - Date.parse(between)) / 86_400_000)
  })
  await page.goto('/search?q=00:02:00:00:00:99')
  const link = page.getByRole('link', { name: 'Search 30 days of history' })
  await link.waitFor()
  expect([...rangeDays]).toEqual([1])
  await link.click()
  await expect.poll(() => [...rangeDays]).toEqual([1, 30])
})

it('leads from an address to its port, and to its port before a move, on a phone', async () => {
  await page.setViewportSize({ width: 390, height: 844 })
  await page.goto('/search?q=10.1.10')
  await page.getByText('10.1.10 is not a valid IPv4 address').waitFor()
  await page.getByRole('button', { name: 'Search' }).click()
  await getDialog().getByRole('combobox').fill('10.1.10.11')
  await page.getByRole('option', { name: 'IP address 10.1.10.11' }).click()
  await waitForAnswer('10.1.10.11 is server01 eth1, attached to leaf02 swp3, VLAN 10, VNI 10010')
  const move = page.getByRole('listitem').filter({ hasText: 'moved from leaf01 swp1 to leaf02 swp3' })
  await move.waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390)
  await move.getByRole('link', { name: 'Before' }).click()
  await waitForAnswer('10.1.10.11 is server01 eth1, attached to leaf01 swp1')
  expect(await page.getByRole('link', { name: 'leaf01 swp1' }).first().getAttribute('href')).toMatch(
    /^\/node\?hostname=leaf01&interface=swp1&around=/,
  )
  expect(errors).toEqual([])
})
