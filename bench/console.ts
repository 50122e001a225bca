import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Browser, Page } from 'playwright-core'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { installFakePam, PASSWORD } from '../lab/cluster/fake-pam.ts'
import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { goToPage, logIn, openBrowser, openPage } from '../lab/util/browser.ts'
import { until } from '../lab/util/until.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import { CONSOLE_PORT } from '../src/protocol/console/console-api.ts'
import type { Row } from '../src/tables/core/table.ts'
import { macTable } from '../src/tables/l2/mac.ts'
import { Clos, type NodeTables } from './clos.ts'
import { waitUntilHealthy, withCluster } from './clusters.ts'
import { ALERT_COUNT, seedOverviewNetwork } from './overview-network.ts'
import { type Bench, type BenchReport, printProgress } from './report.ts'
import { seedStore } from './seed-store.ts'

const HOSTS = 50
const MACS = 1000
const VIEW = '50,000 rows, time to render'
const FRAME = '50,000 rows, scroll frame time'
const DRAWN = '280 nodes, time to render'
const OVERVIEW = 'overview of 1,000 nodes, time to complete'
const COLD_OVERVIEW = `${OVERVIEW}, first after a start of netqd`
const FIRST_OVERVIEW = `${OVERVIEW}, first on an idle server`
/** By then netqd has finished its start, and has saved its compiled code. */
const SETTLE_MS = 16_000
const OVERVIEW_BYTES = 'overview of 1,000 nodes, first view'
const COLD_TRIALS = 5
const STARTUP_TIMEOUT_MS = 120_000
const CORRECT = 'master killed, until a console is correct'
/** Frames per scroll and pixels per frame; faster than reading speed. */
const FRAMES = 200
const STEP = 300

export const consoles: Bench = {
  usage: `  console [overview] [rows] [nodes] [killed] [trials]
                        in Chromium: the overview of 1,000 nodes, 50,000 rows, a topology of 280 nodes, and the consoles while the master is killed`,
  async run({ parts, trials = 10 }, report) {
    const isSelected = (part: string) => parts.length === 0 || parts.includes(part)
    // Its network would change the other measurements.
    if (isSelected('overview'))
      await withConsoles(({ servers }, browser) => measureOverview(servers[0]!, browser, trials, report))
    if (!['nodes', 'rows', 'killed'].some(isSelected)) return
    await withConsoles(async (cluster, browser) => {
      const [server] = cluster.servers
      // These parts need only one server.
      for (const [part, measure] of Object.entries({ nodes: measureTopology, rows: measureRows })) {
        if (!isSelected(part)) continue
        await server!.start()
        await measure(server!, browser, trials, report)
        await server!.stop()
      }
      if (!isSelected('killed')) return
      await cluster.start()
      await cluster.enableHa()
      await waitUntilHealthy(cluster)
      await measureFailover(cluster, browser, trials, report)
    })
  },
}

async function withConsoles(use: (cluster: LabCluster, browser: Browser) => Promise<void>): Promise<void> {
  await withCluster(async (cluster) => {
    for (const server of cluster.servers) {
      installFakePam(PASSWORD, server.paths)
      server.extras = ['netq-gui']
    }
    const browser = await openBrowser(join(cluster.folder, 'browser'))
    await use(cluster, browser).finally(() => browser.close())
  })
}

async function openConsole(browser: Browser, { address }: LabServer): Promise<Page> {
  await until('the console listens', async () => {
    const socket = connect(CONSOLE_PORT, address)
    return Boolean(await once(socket, 'connect').finally(() => socket.destroy()))
  })
  const { page } = await openPage(browser, `https://${address}:${CONSOLE_PORT}`)
  page.on('pageerror', (error) => console.error(error))
  await logIn(page, 'root', PASSWORD)
  await goToPage(page, 'Cluster')
  return page
}

/** Measures a first view, with an empty browser cache. */
async function measureOverview(
  server: LabServer,
  browser: Browser,
  trials: number,
  report: BenchReport,
): Promise<void> {
  await server.start()
  const stopReports = await seedOverviewNetwork(server)
  try {
    printProgress('the store has the network')
    await server.services.start('netq-history')
    const query = (question: string) =>
      callDaemon(server.paths.netqdSocket, '/v1/show', { question, args: { json: true } }, STARTUP_TIMEOUT_MS)
    await until(
      'the history has the network',
      async () => Boolean(await query('key-changes')),
      STARTUP_TIMEOUT_MS,
    )
    printProgress('the history has the network')
    const page = await openConsole(browser, server)
    const devTools = await page.context().newCDPSession(page)
    await devTools.send('Network.enable')
    await devTools.send('Network.setCacheDisabled', { cacheDisabled: true })
    await page.addInitScript(buildPaintTimer(COMPLETE_OVERVIEW))
    await page.addInitScript(buildPaintTimer(VERDICT_AND_ALERTS, 'verdictSeen'))
    const view = async (name: string) => {
      await page.goto('/')
      report.add(
        `${name}: only the verdict and alerts`,
        'ms',
        (await page.evaluate('window.verdictSeen')) as number,
      )
      report.add(name, 'ms', (await page.evaluate('window.seen')) as number)
      await page.waitForLoadState('networkidle')
      const { bytes, problems } = (await page.evaluate(OVERVIEW_OUTCOME)) as {
        bytes: number
        problems: string[]
      }
      report.add(OVERVIEW_BYTES, 'KB', bytes / 1000)
      for (const problem of problems) report.fail(problem)
      await page.goto('/icon.svg')
    }
    for (const name of [FIRST_OVERVIEW, COLD_OVERVIEW].flatMap((one) =>
      Array<string>(COLD_TRIALS).fill(one),
    )) {
      await page.goto('/icon.svg')
      await server.services.kill('netqd')
      await server.services.start('netqd')
      await until('netqd responds', async () => Boolean(await query('notifications')))
      if (name === FIRST_OVERVIEW) await delay(SETTLE_MS)
      await view(name)
    }
    for (let n = 0; n < trials; n++) await view(OVERVIEW)
    await page.close()
  } finally {
    stopReports()
  }
  report.note(`the overview had ${ALERT_COUNT} firing alerts`)
  for (const name of [OVERVIEW, FIRST_OVERVIEW, COLD_OVERVIEW])
    report.target(`${name}, median`, report.quantile(name, 0.5), 1500, 'ms')
  report.target(`${OVERVIEW_BYTES}, max`, report.quantile(OVERVIEW_BYTES, 1), 150, 'KB')
}

const VERDICT_AND_ALERTS = 'main:has(.overview-verdict.bad):has(.alert-list)'
/** Browser selector: matches once every card has its data. */
const COMPLETE_OVERVIEW =
  'main:has(.alert-list):has(.overview-counts):has(.topology-summary):not(:has(.loading))'

/** Browser expression: the bytes of all responses with their headers, and the requests that failed. */
const OVERVIEW_OUTCOME = `(() => {
  const entries = ['navigation', 'resource'].flatMap((type) => performance.getEntriesByType(type))
  const failed = entries.filter(({ responseStatus }) => responseStatus !== 200)
  return {
    bytes: entries.reduce((sum, { transferSize }) => sum + transferSize, 0),
    problems: failed.map(({ name, responseStatus }) => name + ': status ' + responseStatus),
  }
})()`

async function measureRows(
  server: LabServer,
  browser: Browser,
  trials: number,
  report: BenchReport,
): Promise<void> {
  report.note(`${await seedStore(server, generateMacs())} MAC addresses of ${HOSTS} hosts`)
  const page = await openConsole(browser, server)
  const devTools = await page.context().newCDPSession(page)
  await devTools.send('Performance.enable')
  /** Returns the CPU seconds of the page's main thread, netqd and netq-gui. */
  const readCpuSeconds = async () => {
    const { metrics } = await devTools.send('Performance.getMetrics')
    const inPage = metrics.find(({ name }) => name === 'ThreadTime')?.value ?? 0
    return [
      inPage,
      ...(['netqd', 'netq-gui'] as const).map((name) => readUsage(readPid(server, name)).cpuSeconds),
    ]
  }
  await page.addInitScript(buildPaintTimer('td'))
  for (let n = 0; n < trials; n++) {
    const before = await readCpuSeconds()
    await page.goto(`https://${server.address}:${CONSOLE_PORT}/network/macs`)
    report.add(VIEW, 'ms', (await page.evaluate('window.seen')) as number)
    const after = await readCpuSeconds()
    // Navigation may start a new renderer process, whose counter starts at zero.
    for (const [i, name] of ['the page', 'netqd', 'netq-gui'].entries())
      report.add(
        `${VIEW}, CPU of ${name}`,
        'ms',
        1000 * (after[i]! - (before[i]! > after[i]! ? 0 : before[i]!)),
      )
    const frames = (await page.evaluate(SCROLL)) as number[]
    const [scrolled] = await readCpuSeconds()
    frames.sort((a, b) => a - b)
    report.add(FRAME, 'ms', frames[frames.length / 2]!)
    report.add(`${FRAME}, p95`, 'ms', frames[Math.floor(0.95 * frames.length)]!)
    report.add(`${FRAME}, CPU of the page`, 'ms', (1000 * (scrolled! - after[0]!)) / frames.length)
  }
  report.target(`${VIEW}, median`, report.quantile(VIEW, 0.5), 1500, 'ms')
  report.target(`${FRAME}, median`, report.quantile(FRAME, 0.5), 20, 'ms')
}

async function measureTopology(
  server: LabServer,
  browser: Browser,
  trials: number,
  report: BenchReport,
): Promise<void> {
  const isDrawn = ([table]: NodeTables[number]) => ['link', 'lldp', 'bgp'].includes(table)
  await seedStore(
    server,
    Array.from(new Clos({ leaves: 216 }).generateTables(), ([host, nodeTables]) => [
      host,
      nodeTables.filter(isDrawn),
    ]),
  )
  const page = await openConsole(browser, server)
  await page.addInitScript(buildPaintTimer('[aria-label=Nodes] a'))
  for (let n = 0; n < trials; n++) {
    await page.goto(`https://${server.address}:${CONSOLE_PORT}/topology`)
    report.add(DRAWN, 'ms', (await page.evaluate('window.seen')) as number)
  }
  await page.close()
  report.target(`${DRAWN}, median`, report.quantile(DRAWN, 0.5), 1500, 'ms')
}

function* generateMacs(): Generator<readonly [hostname: string, tables: NodeTables]> {
  for (let host = 1; host <= HOSTS; host++) {
    const all = Array.from({ length: MACS }, (_, i): Row => {
      const macAddress = [2, 0, 0, host, i >> 8, i & 255].map((byte) => byte.toString(16).padStart(2, '0'))
      const row: Row = {
        macAddress: macAddress.join(':'),
        vlan: 10 + (i % 20),
        bridge: 'bridge',
        egressPort: `swp${1 + (i % 48)}`,
        origin: false,
        remote: false,
      }
      return Object.fromEntries(macTable.fields.map((field) => [field, row[field] ?? null]))
    })
    yield [`leaf${String(host).padStart(2, '0')}`, [[macTable.name, all]]]
  }
}

/** Browser script: resolves to the time at which the first matching element was painted. */
const buildPaintTimer = (
  selector: string,
  name = 'seen',
) => `window.${name} = new Promise((resolve, reject) => {
  setTimeout(() => reject(new Error('Not drawn after 30 s: ' + document.body.innerText.slice(0, 500))), 30000)
  const look = () => {
    if (!document.querySelector('${selector}')) return requestAnimationFrame(look)
    requestAnimationFrame(() => setTimeout(() => resolve(performance.now())))
  }
  look()
})`

/** Browser script: resolves to the frame times of a scroll. */
const SCROLL = `new Promise((resolve) => {
  const table = document.querySelector('.table')
  const took = []
  let last
  const frame = (now) => {
    if (last !== undefined) took.push(now - last)
    last = now
    table.scrollTop += ${STEP}
    if (took.length < ${FRAMES}) requestAnimationFrame(frame)
    else resolve(took)
  }
  requestAnimationFrame(frame)
})`

/** Watches all three consoles. The killed server's console must not show its old role as current. */
async function measureFailover(
  cluster: LabCluster,
  browser: Browser,
  trials: number,
  report: BenchReport,
): Promise<void> {
  const pages = await Promise.all(cluster.servers.map((server) => openConsole(browser, server)))
  for (let n = 0; n < trials; n++) {
    const master = await cluster.master()
    await until('all consoles show it', async () => {
      const shown = await Promise.all(pages.map((page) => page.evaluate(MASTER)))
      return shown.every((address) => address === master.address)
    })
    const startedAt = performance.now()
    const updated = pages.map(async (page) => {
      // The killed server's console marks its data as stale, so it shows no master.
      const isOwn = page === pages[cluster.servers.indexOf(master)]
      const others = isOwn ? [undefined] : cluster.addresses.filter((address) => address !== master.address)
      await page.evaluate(buildMasterWait(others))
      return performance.now() - startedAt
    })
    await master.kill()
    for (const ms of await Promise.all(updated)) report.add(CORRECT, 'ms', ms)
    await master.restart()
    await waitUntilHealthy(cluster)
  }
  report.target(`${CORRECT}, max`, report.quantile(CORRECT, 1), 5000, 'ms')
}

/** Browser expression: the address shown as the current master. */
const MASTER = `document.querySelector('.server.master:not(.stale) h2')?.textContent.trim().split(' ')[0]`

/** Browser script: resolves once the master shown is one of `expected`. */
function buildMasterWait(expected: readonly (string | undefined)[]): string {
  const all = expected.map((one) => (one === undefined ? 'undefined' : `'${one}'`)).join()
  return `new Promise((resolve) => {
    const look = () => ([${all}].includes(${MASTER}) ? resolve() : setTimeout(look, 20))
    look()
  })`
}
