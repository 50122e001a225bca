import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { NOW, SECOND } from '../../support/query/fake-reader.ts'
import { BEGIN, SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const MINUTE = 60 * SECOND
const SESSION_COUNT = 600
const LONG_REASON = `Notification received (${'Cease/Administrative Reset, '.repeat(5)}maintenance until noon)`

let synthetic: SyntheticConsole
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  new SyntheticFabric(synthetic.fixture, { spines: 2, leaves: 2, servers: 0, exits: 0 })
  synthetic.fixture.add(BEGIN + MINUTE, 'leaf01', {
    bgp: Array.from({ length: SESSION_COUNT }, (_, i) => ({
      vrf: 'red',
      peerName: `peer${i}`,
      peerHostname: null,
      asn: 65101,
      peerAsn: 65020,
      ...(i % 2 === 1 ? { state: 'failed', reason: LONG_REASON } : { state: 'established', reason: null }),
    })),
  })
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

async function visit(path: string, width: number): Promise<Page> {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(async () => {
    expect(errors).toEqual([])
    await page.context().close()
  })
  await page.setViewportSize({ width, height: 900 })
  await page.clock.setFixedTime(NOW)
  await page.goto(path)
  await page.getByRole('cell').first().waitFor()
  return page
}

/** Lists the texts of the elements that are uncut and within the width of the table's view. */
const listReadable = (page: Page, selector: string) =>
  page.evaluate<string[]>(`[...document.querySelectorAll('${selector}')]
    .filter((cell) => cell.scrollWidth <= cell.clientWidth && cell.scrollHeight <= cell.clientHeight + 1)
    .filter((cell) => cell.getBoundingClientRect().right <= cell.closest('.table').getBoundingClientRect().right)
    .map((cell) => cell.textContent)`)

it("shows the CLI's columns and whole reasons, and scrolls through rows of different heights", async () => {
  const page = await visit('/network/bgp?vrf=red&around=1h&count=true', 1440)
  expect(await listReadable(page, 'th')).toEqual([
    'Hostname',
    'Neighbor',
    'VRF',
    'ASN',
    'Peer ASN',
    'State',
    'Reason',
    'Last Changed',
  ])
  expect(await listReadable(page, 'td')).toContain(LONG_REASON)
  const age = page.getByRole('cell', { name: '1d:22h:59m:0s ago' }).first()
  expect(await age.getAttribute('title')).toMatch(/^2026-11-2\d \d\d:\d\d:00 /)

  // Rows that have never been measured come into view above: those in view must move only by the scroll.
  const moves = await page.evaluate<number[]>(`(async () => {
    const table = document.querySelector('.table')
    const paint = () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))
    const top = (row) => row.getBoundingClientRect().top
    table.scrollTop = 15000
    await paint()
    const moves = []
    for (let i = 0; i < 12; i++) {
      const row = [...table.querySelectorAll('[aria-rowindex]')].find((row) => top(row) > top(table))
      const before = top(row)
      table.scrollTop -= 200
      await paint()
      moves.push(Math.round(top(row) - before))
    }
    table.scrollTop = table.scrollHeight
    await paint()
    return moves
  })()`)
  expect(moves).toEqual(Array(12).fill(200))
  const last = await page
    .getByRole('cell', { name: `peer${SESSION_COUNT - 1}` })
    .first()
    .boundingBox()
  expect(last!.y + last!.height).toBeLessThanOrEqual(900)
  expect(await page.getByRole('row').count()).toBeLessThan(80)

  await page.getByLabel(`Problems only (${SESSION_COUNT / 2})`).check()
  await page.getByText(`${SESSION_COUNT / 2} of ${SESSION_COUNT} rows`).waitFor()
})

it('keeps the state, the reason and typed values readable on a phone', async () => {
  const page = await visit(
    '/network/bgp?bgp-session=peer1&columns=hostname,neighbor,vrf,asn,state,reason',
    390,
  )
  expect(await listReadable(page, 'td')).toEqual(expect.arrayContaining(['leaf01', 'failed', LONG_REASON]))
  await page.getByLabel('Neighbor', { exact: true }).first().fill('2001:db8:1234:5678:9abc:def0:1234:5678')
  await page.getByLabel('Start Time').fill('2026-11-23T14:00:00+01:00')
  const clipped = `[...document.querySelectorAll('html, input')].filter((e) => e.scrollWidth > e.clientWidth).length`
  await expect.poll(() => page.evaluate(clipped)).toBe(0)
  expect(await page.locator('optgroup[label=Routing] option').first().textContent()).toBe('BGP')
  expect(await findA11yViolations(page)).toEqual([])
})
