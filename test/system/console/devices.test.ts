import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { HOUR, NOW } from '../../support/query/fake-reader.ts'
import { buildInterfaceSample, createFakeSamples } from '../../support/query/fake-samples.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const PORT = 'Slot: 0/1, (uplink)'
let synthetic: SyntheticConsole
let browser: Browser

beforeEach(needsBrowser)
beforeAll(async () => {
  if (!hasBrowser) return
  synthetic = new SyntheticConsole()
  const fabric = new SyntheticFabric(synthetic.fixture, { spines: 2, leaves: 2, servers: 2, exits: 0 })
  fabric.poll(NOW - 2 * HOUR, 'spine01', {}, ['bfd', 'clag', 'route', 'ntp'])
  const refusal = { state: 'login-refused', answered: NOW - HOUR, reason: 'the user is unknown' } as const
  fabric.poll(NOW - HOUR, 'spine02', refusal, [])
  const interfaces = { spine01: buildInterfaceSample(NOW, { [PORT]: { rx_bytes: 15e6 } }) }
  fabric.poll(NOW - 2 * HOUR, 'leaf01', {}, [])
  const resources = {
    leaf01: { time: NOW, data: { cpuPercent: 17, memoryPercent: 42, disks: [], services: [] } },
  }
  synthetic.extraSources = { samples: createFakeSamples({ interfaces, resources }) }
  await synthetic.start()
  browser = await openBrowser(join(synthetic.directory, 'browser'))
})
afterAll(async () => {
  await browser?.close()
  synthetic?.close()
})

it('marks polled devices, with their states and what they do not provide', async () => {
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  onTestFinished(() => page.context().close())
  await page.clock.setFixedTime(NOW)
  await page.goto('/node?hostname=spine01')
  await page.getByLabel('Interface', { exact: true }).selectOption(PORT)
  await page.reload()
  await expect.poll(() => page.getByLabel('Interface', { exact: true }).inputValue()).toBe(PORT)
  const system = await page.getByLabel('System information').textContent()
  expect(system).toMatch(/Poller10.0.0.5.*Not providedbfd, clag, ntp, route/)
  for (const name of ['BFD sessions', 'Resources'])
    expect(await page.getByRole('region', { name }).textContent()).toContain('not provided by this device')
  await page
    .getByText(/^~.* ago$/)
    .first()
    .waitFor()
  expect(await findA11yViolations(page)).toEqual([])

  await page.goto('/node?hostname=leaf01')
  const resources = page.locator('section', { has: page.getByRole('heading', { name: 'Resources' }) }).last()
  await expect.poll(() => resources.textContent()).toMatch(/CPU.*17.*Memory.*42/)
  expect(await resources.textContent()).not.toContain('Disk')

  await page.goto('/node?hostname=spine02')
  await page.getByText('Login refused', { exact: true }).waitFor()
  await page.getByText('login refused, last read 1h:0m:0s ago: the user is unknown').first().waitFor()
  await page.waitForTimeout(1500)

  await page.goto('/topology')
  await page.getByRole('link', { name: 'spine01 polled' }).waitFor()
  await page.getByRole('link', { name: 'spine02 no login' }).waitFor()

  await page.goto('/')
  await page.getByText('1 device refusing the login: spine02').waitFor()
  expect(errors).toEqual([])
})
