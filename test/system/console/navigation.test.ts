import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

/** The URLs of release 0.4.0, each with its page and its question. /sites needs a real cluster. */
const RELEASED_URLS = [
  ['/', 'Overview', 'Is it healthy?'],
  ['/overview', 'Overview', 'Is it healthy?'],
  ['/validation/bgp', 'Validation', 'Is it healthy?'],
  ['/alerts/abc', 'Alerts', 'What is wrong?'],
  ['/outages', 'Outages', 'What is wrong?'],
  ['/topology', 'Topology', 'What is there?'],
  ['/network', 'Tables', 'What is there?'],
  ['/network/agents', 'Tables', 'What is there?'],
  ['/node?hostname=leaf01', 'Node', 'What is there?'],
  ['/impact?hostname=leaf01', 'Impact', 'What is there?'],
  ['/search?q=leaf01', 'Search', 'What is there?'],
  ['/trace', 'Trace', 'Can A reach B?'],
  ['/network/flows', 'Flows', 'Can A reach B?'],
  ['/events', 'Events', 'What changed?'],
  ['/compare', 'Compare', 'What changed?'],
  ['/changes', 'Planned changes', 'What changed?'],
  ['/settings/channels', 'Settings', 'How is it set up?'],
  ['/cluster', 'Cluster', 'How is it set up?'],
  ['/terminal', 'Terminal', 'How is it set up?'],
] as const

let synthetic: SyntheticConsole
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  new SyntheticFabric(synthetic.fixture, { spines: 1, leaves: 2, servers: 2, exits: 0 })
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

async function openConsole() {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(() => page.context().close())
  return { page, errors, navigation: page.getByRole('navigation', { name: 'Pages' }) }
}

it('every released URL opens its page, under one of six questions', async () => {
  const { page, errors, navigation } = await openConsole()
  for (const [url, title, question] of RELEASED_URLS) {
    await page.goto(url)
    await expect.poll(() => page.title()).toContain(`${title} - netq`)
    expect(await navigation.locator('li[aria-current] > a').textContent(), url).toBe(question)
    await page.locator('.loading').first().waitFor({ state: 'detached' })
    expect(errors, url).toEqual([])
  }
  expect(await navigation.getByRole('link', { name: /\?$/ }).count()).toBe(6)
  expect(await navigation.getByRole('link', { name: /[^?]$/ }).allTextContents()).toEqual([
    'Settings',
    'Cluster',
    'Terminal',
    'Help',
  ])
  expect(errors).toEqual([])
})

it('a phone has every page in a menu, which closes after a choice or with Escape', async () => {
  const { page, errors, navigation } = await openConsole()
  await page.goto('/')
  await page.setViewportSize({ width: 390, height: 844 })
  const menu = navigation.getByRole('button', { name: 'Menu' })
  const listLinks = () => navigation.getByRole('link').allTextContents()
  await expect.poll(listLinks).toEqual(['Help'])

  await menu.click()
  expect(await findA11yViolations(page)).toEqual([])
  await navigation.getByRole('link', { name: 'Compare' }).click()
  await page.getByRole('heading', { name: 'Compare two points in time' }).waitFor()
  expect(await listLinks()).toEqual(['Help'])

  await menu.click()
  await page.keyboard.press('Escape')
  await expect.poll(listLinks).toEqual(['Help'])
  expect(errors).toEqual([])
})
