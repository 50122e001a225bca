import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBrowser, openPage } from '../../../lab/util/browser.ts'
import { entryToPoints } from '../../../src/stats/influx/line-protocol.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { hasBrowser, needsBrowser, obstaclesOn } from '../../support/browser.ts'
import { needsInflux, TestInflux } from '../../support/influx.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { BEGIN, MadeUpConsole, MadeUpFabric, twoWays } from './made-up.ts'

const MINUTE = 60 * SECOND
const MARKUP = '<img src=x onerror=document.title="owned">'

let console_: MadeUpConsole
let fabric: MadeUpFabric
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  console_ = new MadeUpConsole()
  fabric = new MadeUpFabric(console_.past, { spines: 2, leaves: 4, servers: 4, exits: 1 })
  console_.past.add(BEGIN + MINUTE, 'exit01', {
    lldp: { interface: 'swp1', peerHostname: MARKUP, peerInterface: MARKUP },
  })
  fabric.cut(NOW - 3 * HOUR, 'server02', 'eth1')
  fabric.cut(NOW - 20 * MINUTE, 'leaf01', 'swp51')
  fabric.silence(NOW - 10 * MINUTE, 'server04')
  await console_.start()
  browser = await openBrowser(join(console_.folder, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  console_?.close()
})

/** Somebody who looks at this page at the moment that is now there; in the end nothing was wrong in it. */
async function look(path: string): Promise<Page> {
  const { page, errors } = await openPage(browser, console_.address)
  onTestFinished(async () => {
    expect(errors).toEqual([])
    await page.context().close()
  })
  await page.clock.setFixedTime(NOW)
  await page.goto(path)
  return page
}

const cellsOf = (page: Page, table: string) =>
  page.getByRole('region', { name: table }).getByRole('cell').allTextContents()
const links = (page: Page) =>
  page.getByRole('list', { name: 'Links' }).getByRole('listitem').allTextContents()

it('shows who is wired to whom, what is broken between them, and of whom nothing is known', async () => {
  const page = await look('/topology')
  const nodes = page.getByRole('list', { name: 'Nodes' })
  await nodes.getByRole('link', { name: 'server04 silent' }).waitFor()
  expect(await nodes.getByRole('link').count()).toBe(12)
  expect(await nodes.getByRole('link', { name: `${MARKUP} no agent` }).count()).toBe(1)
  expect(await links(page)).toEqual(['19 up', '2 down'])
  expect(await cellsOf(page, 'What is wrong')).toEqual([
    ...['down', 'spine01', 'swp1', 'leaf01', 'swp51', '20m:0s ago', 'spine01 swp1 is down'],
    ...['down', 'server02', 'eth1', 'leaf01', 'swp2', '3h:0m:0s ago', 'server02 eth1 is down'],
  ])
  expect(await obstaclesOn(page)).toEqual([])

  await page.getByRole('searchbox').fill('spine')
  await expect.poll(() => nodes.getByRole('link').count()).toBe(7)
  await nodes.getByRole('link', { name: 'leaf02' }).click()
  await expect.poll(() => nodes.getByRole('link').count()).toBe(6)
  expect(page.url()).toMatch(/\/topology\?find=leaf02$/)
  expect(await obstaclesOn(page)).toEqual([])
})

it('draws switches to which no server is wired', async () => {
  const page = await look('/topology?find=spine')
  await expect.poll(() => page.getByRole('list', { name: 'Nodes' }).getByRole('link').count()).toBe(7)
})

it('says so where a page has a fault, and shows the others', async () => {
  const { page } = await openPage(browser, console_.address)
  onTestFinished(() => page.context().close())
  await page.addInitScript('delete window.ResizeObserver')
  await page.goto('/topology')
  await page.getByText('This page has a fault (ReferenceError').waitFor()
  await page.getByRole('link', { name: 'Compare' }).click()
  await page.getByRole('heading', { name: 'Compare two moments' }).waitFor()
})

it('shows the topology of another moment', async () => {
  const page = await look('/topology?around=30m')
  await page.getByText('PAST: this is how it was on 2026-11-23T14:30:00Z, as ts01 has it.').waitFor()
  expect(await links(page)).toEqual(['20 up', '1 down'])
  expect(await page.getByText('silent').count()).toBe(0)
})

it('draws where the network is not as the blueprint has it', async () => {
  const cable = ['leaf02', 'swp51', 'spine02', 'swp7'] as const
  console_.said = { blueprint: async () => [cable] }
  const page = await look('/topology?find=leaf02')
  await expect.poll(() => links(page)).toContain('1 not as planned')
  const rows = await cellsOf(page, 'Links')
  expect(rows.slice(0, 5)).toEqual(['not as planned', ...cable])
  expect(rows[6]).toBe('by the blueprint; it leads to spine01 swp2')
  console_.said = {}
})

it('traces packets there and back, and says where they are lost', async () => {
  console_.traced = twoWays().reader()
  const page = await look('/trace')
  await page.getByLabel('From').fill('server01')
  await page.getByLabel('To an address').fill('10.1.2.101')
  await page.getByRole('button', { name: 'Trace' }).click()
  const nodes = page.getByRole('list', { name: 'There: nodes' }).getByRole('link')
  await expect.poll(() => nodes.allTextContents()).toHaveLength(6)
  const ways = page.getByRole('list', { name: 'There: ways' }).getByRole('listitem')
  expect(await ways.allTextContents()).toEqual([
    expect.stringMatching(/^dropped.*spine02.*no route/),
    expect.stringMatching(/^delivered.*spine01.*server02/),
  ])
  expect(await nodes.filter({ hasText: 'spine02' }).getAttribute('title')).toMatch(/no route/)
  expect(new URL(page.url()).searchParams.get('to')).toBe('10.1.2.101')
})

it('shows the columns that are chosen, also in the CSV, and leads to another time by a slider', async () => {
  const page = await look('/network/bgp?find=spine01')
  await page.getByText('Columns', { exact: true }).first().click()
  const columns = page.getByRole('group', { name: 'Columns' })
  for (const column of ['vrf', 'asn', 'peer asn', 'reason', 'neighbor', 'last changed'])
    await columns.getByLabel(column, { exact: true }).uncheck()
  const heads = () => page.getByRole('columnheader').allTextContents()
  await expect.poll(heads).toEqual(['hostname', 'state', 'peer name', 'peer hostname'])
  expect(page.url()).toMatch(/columns=hostname%2Cstate%2CpeerName%2CpeerHostname/)
  const download = page.waitForEvent('download')
  await page.getByRole('button', { name: 'CSV' }).click()
  expect(await text(await (await download).createReadStream())).toMatch(
    /^"hostname","state","peerName","peerHostname"\r\n/,
  )
  const slider = page.getByLabel('How long ago')
  await slider.focus()
  await slider.press('ArrowLeft')
  await page.getByText('PAST: this is how it was on 2026-11-23T14:55:00Z, as ts01 has it.').waitFor()
  expect(page.url()).toContain('around=2026-11-23T14%3A55%3A00Z')
})

it('has a page of each node, to which its name leads everywhere', async () => {
  const page = await look('/network/bgp?find=leaf01')
  await page.getByRole('link', { name: 'leaf01' }).first().click()
  await page.getByRole('heading', { name: 'leaf01' }).waitFor()
  await page.getByText('SN2410').waitFor()
  await page.getByRole('link', { name: 'bgp: 1 failed' }).waitFor()
  expect((await cellsOf(page, 'Links')).slice(0, 4)).toEqual(['down', 'swp51', 'spine01', 'swp1'])
  await page.getByRole('cell', { name: 'Interface down', exact: true }).waitFor()
  await page.getByRole('cell', { name: /^LINK: leaf01 swp51: state changed from up to down/ }).waitFor()
  await page.getByRole('cell', { name: 'state: up -> down' }).first().waitFor()
  expect(await obstaclesOn(page)).toEqual([])

  await page.goto(`/node?hostname=${encodeURIComponent(MARKUP)}`)
  await page.getByText(`${MARKUP} has no agent: this is what its neighbours tell of it.`).waitFor()
  await page.getByRole('link', { name: 'exit01' }).waitFor()
})

it('calls no node well of which something is not known', async () => {
  // Its neighbour server04 is silent.
  const page = await look('/node?hostname=leaf04')
  await page.getByText(/^Not all is known of: .*mtu/).waitFor()
  expect(await page.getByText('None fails here').count()).toBe(0)
})

it('has the events on a line of time, and each leads to the network as it was then', async () => {
  const page = await look('/events')
  const events = page.getByRole('list', { name: 'Events' }).getByRole('listitem')
  const first = 'BGP: spine01 swp1: session state changed from established to failed: Interface down'
  await events.filter({ hasText: first }).waitFor()
  expect(await events.count()).toBe(6)
  expect(await obstaclesOn(page)).toEqual([])
  await page.getByRole('searchbox').fill('server02')
  await expect.poll(() => events.count()).toBe(1)
  await events.getByRole('link', { name: '11-23 12:00:00' }).click()
  await page.getByText('PAST: this is how it was on 2026-11-23T12:00:00Z, as ts01 has it.').waitFor()
  await expect.poll(() => links(page)).toEqual(['20 up', '1 down'])
  await page.getByRole('link', { name: 'Events' }).click()
  await page.getByText('this is what changed between 2026-11-23T06:00:00Z and 2026-11-23T12:00:00Z').waitFor()
})

it('compares two moments, at an address that means the same to whoever opens it later', async () => {
  const page = await look('/compare')
  const differences = () => cellsOf(page, 'Differences')
  await page.getByRole('link', { name: 'bgp ~ 2' }).waitFor()
  await page.getByLabel('Earlier').fill('6h')
  await page.getByRole('button', { name: 'Compare' }).click()
  await page.getByRole('link', { name: 'lldp − 4' }).click()
  await expect.poll(async () => (await differences()).length).toBe(4 * 5)
  expect((await differences()).slice(0, 4)).toEqual(['− removed', 'lldp', 'leaf01', 'swp51 spine01 swp1'])
  expect(Object.fromEntries(new URL(page.url()).searchParams)).toEqual({
    ...{ from: '2026-11-23T09:00:00Z', to: '2026-11-23T15:00:00Z', table: 'lldp' },
  })
  expect(await obstaclesOn(page)).toEqual([])
})

it('does not call two moments the same while a host was silent', async () => {
  const page = await look('/compare?from=5m&to=now')
  await page.getByText('Nothing is different, as far as is known.').waitFor()
  await page.goto('/compare?from=5m&to=now&hostname=leaf02')
  await page.getByText('Nothing is different.').waitFor()
})

it('draws what an interface counted, where the statistics are on', async () => {
  needsInflux()
  const influx = new TestInflux()
  onTestFinished(() => influx.remove())
  await influx.start()
  const statistics = new InfluxStore(influx.place)
  await statistics.ensureDatabase(3650)
  const lines = (i: number) => `swp1\t{"rx_bytes":${i * 15e6},"rx_drop":${i}}\nswp52\t{"tx_bytes":${i}}`
  const sample = (i: number) => ({
    id: '',
    host: 'leaf01',
    time: `${NOW - (240 - i) * 15 * SECOND}`,
    lines: lines(i),
  })
  await statistics.write(Array.from({ length: 241 }, (_, i) => entryToPoints(sample(i))).flat())
  console_.said = { statistics }
  const page = await look('/node?hostname=leaf01')
  await page.getByText('received, at most 8.0 Mbit/s').waitFor()
  await page.getByText('rx_drop 240').waitFor()
  await page.getByLabel('Interface').selectOption('swp52')
  await page.getByText('No errors, no drops').waitFor()
  expect(await obstaclesOn(page)).toEqual([])
})

it('says how old an answer is, and asks again when it is told to, also for the same', async () => {
  const { page } = await openPage(browser, console_.address)
  onTestFinished(() => page.context().close())
  await page.clock.install({ time: NOW })
  await page.goto('/network/bgp?sort=state')
  const failed = page.getByRole('cell', { name: 'failed' })
  await expect.poll(() => failed.count()).toBe(2)
  // What is wrong comes first.
  expect((await cellsOf(page, 'bgp')).slice(1, 2)).toEqual(['failed'])

  fabric.cut(NOW - 2 * SECOND, 'leaf02', 'swp51')
  await page.clock.runFor(20_000)
  await page.getByRole('button', { name: /^As of .* ago: ask again$/ }).click()
  await expect.poll(() => failed.count()).toBe(4)
  fabric.cut(NOW - 2 * SECOND, 'leaf03', 'swp51')
  await page.getByRole('button', { name: 'Ask', exact: true }).click()
  await expect.poll(() => failed.count()).toBe(6)
})
