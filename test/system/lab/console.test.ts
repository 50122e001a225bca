import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { CommandOutput } from '../../../lab/cluster/run-cli.ts'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { logIn, openBrowser, openPage } from '../../../lab/util/browser.ts'
import { runCleanups } from '../../../lab/util/cleanup.ts'
import { skip } from '../../setup/skip.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { findA11yViolations, hasBrowser } from '../../support/browser.ts'
import { expectConsoleLogin, type RunningDemo, startDemo } from '../../support/demo.ts'
import {
  expectDocumentedOutput,
  readDocumentedCommands,
  readQuickstartTour,
} from '../../support/documented-commands.ts'

const { NETQ_PICTURES } = process.env
/** Directory for the documentation screenshots, such as docs/console. None are taken if it is unset. */
const SCREENSHOT_DIR = NETQ_PICTURES && resolve(import.meta.dirname, '../../..', NETQ_PICTURES)

const DEADLINE_MS = 120_000
const PROBE_SETTLE_MS = 40_000

/** Each fault, with what the console must name as its cause. */
const CAUSES = {
  'mtu leaf01 swp51': /leaf01.*swp51.*9216.*1400/s,
  'bgp-shutdown leaf03 swp52': /leaf03.*swp52.*shutdown/s,
  'blackhole spine01 10.0.0.5': /spine01.*10\.0\.0\.5.*blackhole/s,
  'vlan leaf01 swp1': /leaf01.*swp1.*br20/s,
  'link-down leaf03 swp3': /leaf03.*swp3.*down/s,
}
type Fault = keyof typeof CAUSES

/** Each page, with a text that shows that it is complete. */
const PAGES = {
  overview: ['/', 'Busiest links'],
  alerts: ['/alerts', 'Alerts'],
  outages: ['/outages?span=15m', 'Unknown'],
  nodes: ['/nodes', 'spine02'],
  topology: ['/topology', 'spine02'],
  node: ['/node?hostname=leaf01&range=15m', 'CPU'],
  impact: ['/impact?hostname=leaf01', 'no cabling is left'],
  search: ['/search?q=172.16.10.103', 'leaf03'],
  network: ['/network/bgp', 'spine02'],
  validation: ['/validation', 'reachability'],
  check: ['/validation/mtu', 'checked'],
  events: ['/events', 'local time'],
  compare: ['/compare', 'Compare'],
  trace: ['/trace?from=server01&to=172.16.10.103', 'VNI 10'],
  cluster: ['/cluster', 'replica'],
  flows: ['/network/flows', 'Flows'],
  changes: ['/changes', 'Planned changes'],
  settings: ['/settings', 'Get notified'],
  terminal: ['/terminal', 'netq'],
} as const
const DESKTOP = { width: 1440, height: 900 }
const PHONE = { width: 390, height: 844 }
/** The phone screenshots that the documentation links to. */
const PHONE_SCREENSHOTS = ['overview', 'topology', 'trace']
/** The pages of which the documentation has no screenshot. */
const UNPICTURED = ['impact', 'outage', 'flows', 'changes']
const MAX_CLICKS = 3

const blocker = findFabricBlocker() ?? (hasBrowser ? undefined : 'needs chromium')
if (blocker !== undefined) it('the fabric demo and its console', () => skip(blocker))
else describe('the fabric demo and its console', { timeout: 600_000 }, defineTests)

function defineTests() {
  const [start, ...tour] = readQuickstartTour('--fabric')
  const failoverIndex = tour.findIndex(({ command }) => command.startsWith('kill '))
  const cleanups: (() => Promise<void>)[] = []
  let demo: RunningDemo
  let firstCheck: CommandOutput
  let browser: Browser
  let page: Page
  let errors: string[]
  beforeAll(async () => {
    demo = await startDemo(start!.command, (clean) => cleanups.push(clean))
    firstCheck = await demo.type('bin/netq check all')
    browser = await openBrowser(join(demo.cwd, 'browser'))
    ;({ page, errors } = await openPage(browser, await demo.publishConsole(freshAddresses()[0])))
    await page.setViewportSize(DESKTOP)
    await logIn(page, demo.user, demo.password)
    await getStatus().waitFor()
  }, 600_000)
  afterAll(() =>
    runCleanups(
      () => browser?.close(),
      () => demo?.stop(),
      ...cleanups,
    ),
  )

  const getStatus = () => page.getByLabel('Network status')
  const getAlerts = () => page.getByRole('list', { name: 'Alerts', exact: true }).getByRole('listitem')

  /** The fault lasts until the test ends. */
  async function beginFault(fault: Fault) {
    const run = async (action: 'begin' | 'heal') =>
      expect(await demo.type(`.demo/fabric/fault ${action} ${fault}`)).toMatchObject({ status: 0 })
    await run('begin')
    onTestFinished(() => run('heal'))
  }

  /** Starts and ends on the landing page. */
  async function expectCauseInOneClick(fault: Fault, alert = getAlerts().first()) {
    await getStatus().getByText('The network has faults').waitFor()
    await getAlerts().getByText('firing').first().waitFor()
    expect(await page.title()).toMatch(/^\(\d+\) /)

    await alert.getByRole('link').click()
    const section = page.getByRole('region', { name: 'Probable cause' })
    await expect.poll(() => section.textContent(), { timeout: DEADLINE_MS }).toMatch(CAUSES[fault])
    expect((await section.boundingBox())!.y, 'above the fold').toBeLessThan(DESKTOP.height / 2)
    expect(errors).toEqual([])
    await page.goto('/')
  }

  /** Leaves the landing page open, as a NOC does. */
  async function waitUntilHealthy() {
    await page.goto('/')
    await getStatus().getByText('The network is healthy').waitFor()
  }

  /**
   * Checks a page on a desktop and on a phone, one in the light scheme and one in the dark. It is loaded at
   * one size and resized to the other, in one order for a healthy network and in the other for a broken one.
   */
  async function inspect(name: string, path: string, text: string, isBroken: boolean) {
    const viewports = isBroken ? [PHONE, DESKTOP] : [DESKTOP, PHONE]
    for (const viewport of viewports) {
      const isPhone = viewport === PHONE
      await page.setViewportSize(viewport)
      await page.emulateMedia({ colorScheme: isPhone === isBroken ? 'dark' : 'light' })
      if (viewport === viewports[0]) await page.goto(path)
      await page.getByRole('main').getByText(text).locator('visible=true').first().waitFor()
      expect(await findA11yViolations(page), `${name} at ${viewport.width} px`).toEqual([])
      const overflow = 'document.documentElement.scrollWidth - document.documentElement.clientWidth'
      expect(await page.evaluate(overflow), `overflow of ${name} at ${viewport.width} px`).toBe(0)
      if (
        SCREENSHOT_DIR &&
        isBroken &&
        (isPhone ? PHONE_SCREENSHOTS.includes(name) : !UNPICTURED.includes(name))
      )
        await page.screenshot({
          path: join(SCREENSHOT_DIR, `${name}${isPhone ? '-phone' : ''}.png`),
          fullPage: !isPhone,
        })
    }
    await page.setViewportSize(DESKTOP)
  }

  it('starts healthy, and its printed login works', async () => {
    expect(demo.output).not.toContain('FAILED')
    expect(firstCheck).toMatchObject({ status: 0 })
    await expectConsoleLogin(demo)
    expect((await demo.type('ss -Hltn')).out.match(/\S+:9443/g)?.sort()).toEqual(
      [5, 6, 7].map((last) => `127.0.0.${last}:9443`),
    )
  })

  it("has the README's transcript and its suggested fault in the quickstart", () => {
    const transcript = readDocumentedCommands('README.md')
    expect(transcript).not.toEqual([])
    for (const { command, lines } of transcript)
      expect(readDocumentedCommands('docs/quickstart.md')).toContainEqual(
        expect.objectContaining({ command, lines: expect.arrayContaining([...lines]) }),
      )
    const suggested = /^Break something.*\n((?: .*\n)+)/m
      .exec(demo.output)![1]!
      .match(/(?<=^ {2})\S.*?(?= +# )/gm)!
    expect(suggested).toHaveLength(5)
    expect(tour.map(({ command }) => command)).toEqual(expect.arrayContaining(suggested))
  })

  it('shows every page of a healthy network', async () => {
    await waitUntilHealthy()
    for (const [name, [path, text]] of Object.entries(PAGES)) await inspect(name, path, text, false)
    expect(errors).toEqual([])
  })

  it('prints what the quickstart shows, up to its failover', () =>
    expectDocumentedOutput(demo, tour.slice(0, failoverIndex)))

  // The later tests follow the other faults to their causes.
  it.for<Fault>(['bgp-shutdown leaf03 swp52', 'link-down leaf03 swp3'])(
    'leads from the landing page to the cause in one click: %s',
    async (fault) => {
      await waitUntilHealthy()
      await beginFault(fault)
      await expectCauseInOneClick(fault)
    },
  )

  /** Does a task from the overview, and counts the clicks that the page gets. Typing is free. */
  async function expectFewClicks(task: () => Promise<void>) {
    await page.goto('/')
    await page.evaluate("clicks = 0; addEventListener('mousedown', () => clicks++, true)")
    await task()
    expect(await page.evaluate('clicks')).toBeLessThanOrEqual(MAX_CLICKS)
    expect(errors).toEqual([])
  }
  const clickLink = (name: string) => page.getByRole('link', { name, exact: true }).click()
  const clickButton = (name: string) => page.getByRole('button', { name, exact: true }).click()
  const readJson = async (words: string) => JSON.parse((await demo.type(`bin/netq ${words} json`)).out)

  describe('three clicks from the overview', () => {
    it('tell why A cannot reach B', async () => {
      await waitUntilHealthy()
      await beginFault('vlan leaf01 swp1')
      await expectCauseInOneClick('vlan leaf01 swp1')
      await expectFewClicks(async () => {
        await clickLink('Can A reach B?')
        await page.getByLabel('Source', { exact: true }).fill('server03')
        await page.getByLabel('Destination').fill('172.16.10.101')
        await clickButton('Trace')
        const alerts = page.getByRole('region', { name: 'Related alerts' })
        await expect
          .poll(() => alerts.textContent(), { timeout: DEADLINE_MS })
          .toMatch(/cause.*leaf01.*swp1.*br20/s)
      })
    })

    it('tell what changed on a switch', () =>
      expectFewClicks(async () => {
        await clickLink('What is there?')
        await page.getByRole('table').getByRole('link', { name: 'leaf01', exact: true }).click()
        await page
          .getByRole('region', { name: 'Changes in the last 24 hours' })
          .getByText('br20')
          .first()
          .waitFor()
      }))
  })

  // No later test waits for a healthy network, which takes longest after these faults.
  it('shows every page of a broken network, and acknowledges an alert', async () => {
    await waitUntilHealthy()
    await beginFault('blackhole spine01 10.0.0.5')
    await expectCauseInOneClick('blackhole spine01 10.0.0.5')
    await beginFault('mtu leaf01 swp51')
    await getAlerts().getByText('firing').nth(1).waitFor()
    await expectCauseInOneClick('mtu leaf01 swp51', getAlerts().filter({ hasText: 'MTU' }))
    // Lost probes have a pending alert of their own for some seconds, before they join that of their fault.
    if (SCREENSHOT_DIR) await page.waitForTimeout(PROBE_SETTLE_MS)
    const alertPath = await getAlerts().filter({ hasText: 'MTU' }).getByRole('link').getAttribute('href')
    for (const [name, [path, text]] of Object.entries(PAGES)) await inspect(name, path, text, true)
    await inspect('alert', alertPath!, 'Probable cause', true)

    await page.goto('/outages')
    await page.getByRole('list', { name: 'Outages' }).getByRole('link', { name: 'blackhole' }).first().click()
    await inspect('outage', new URL(page.url()).pathname, 'Lost paths', true)
    const download = page.waitForEvent('download')
    await page.getByRole('button', { name: 'Save incident report' }).click()
    expect(readFileSync(await (await download).path(), 'utf8')).toMatch(
      /^# Outage \w+: spine01 drops 10\.0\.0\.5/,
    )

    await page.goto('/')
    await getAlerts().first().getByRole('button', { name: 'Acknowledge' }).click()
    await getAlerts().getByText(`acknowledged by ${demo.user}`).waitFor()
    expect((await demo.type('bin/netq show alerts')).out).toContain(' acknowledged ')
    expect(await getStatus().textContent()).toContain('The network has faults')
    expect(errors).toEqual([])
  })

  describe('three clicks from the overview', () => {
    it('silence a switch for an hour', () =>
      expectFewClicks(async () => {
        await clickLink('What is there?')
        await page.getByRole('table').getByRole('link', { name: 'leaf02', exact: true }).click()
        await clickButton('Silence for 1 hour')
        await page.getByText('Silenced leaf02 until').waitFor()
        const [{ until }] = (await readJson('leaf02 show silences')).silences
        expect((1000 * until - Date.now()) / 3_600_000).toBeCloseTo(1, 1)
      }))

    it('add a Slack channel', () =>
      expectFewClicks(async () => {
        await clickLink('How is it set up?')
        await clickButton('Add a Slack channel')
        await page.getByRole('dialog').getByLabel('URL').fill('http://127.0.0.1:9/')
        await clickButton('Save')
        await page.getByText('Slack, for INFO and above.').waitFor()
        expect((await readJson('export')).channels).toMatchObject([{ name: 'slack', type: 'slack' }])
        // Nothing listens there, which would fail the quickstart's check of the cluster.
        expect(await demo.type('bin/netq del channel slack')).toMatchObject({ status: 0 })
      }))

    it('approve a new node', async () => {
      await demo.type('bin/netq set enrollment approve')
      const config = "printf '  hostname: server09\\n' | cat /etc/netq/netq.yml - >/var/new/etc/netq/netq.yml"
      const agent = `NETQ_ROOT=/var/new setsid -f ${process.execPath} ${demo.cwd}/dist/netq-agent.js >/dev/null 2>&1`
      const script = `mkdir -p /var/new/etc/netq && ${config} && ${agent}`
      expect(await demo.type(`.demo/fabric/on server04 sh -c "${script}"`)).toMatchObject({ status: 0 })
      await expectFewClicks(async () => {
        await clickLink('1 node waits for approval')
        await clickButton('Approve')
        await clickButton('Approve server09')
        await expect
          .poll(() => readJson('server09 show agents'))
          .toMatchObject({ agents: [{ status: 'Fresh' }] })
      })
    })
  })

  // The last test, because it kills the server of the open console.
  it("prints what the quickstart's failover shows", async () => {
    await page.close()
    await expectDocumentedOutput(demo, tour.slice(failoverIndex))
  })
}
