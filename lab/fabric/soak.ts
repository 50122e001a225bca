import { appendFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import { errorMessage } from '../../src/base/platform/log.ts'
import { formatTable } from '../../src/base/text/format/table.ts'
import { CONSOLE_PORT } from '../../src/protocol/console/console-api.ts'
import type { LabCluster } from '../cluster/cluster.ts'
import { enterNetworkNamespace } from '../cluster/enter-namespace.ts'
import { installFakePam, PASSWORD } from '../cluster/fake-pam.ts'
import { expectSuccess } from '../cluster/form.ts'
import { AGENTS_ADDRESS } from '../cluster/netns.ts'
import { scrape } from '../cluster/scrape.ts'
import { createFirstBackups } from '../demo/backups.ts'
import { Random } from '../faults/random.ts'
import type { AlertLab } from './alert-measurements.ts'
import { churnFabric } from './churn.ts'
import { churnHosts } from './host-churn.ts'
import { prepareOutageRunner, print } from './measurements.ts'
import type { FabricNetwork } from './network.ts'
import { OTHER_SUBNET, type Outage, outages } from './outages.ts'
import { assessUsage, sampleUsage, type UsageSample } from './soak-usage.ts'

const FAULT_MS = 20_000
/** A query may meet a failover. */
const MAX_FAILED_SHARE = 0.1
const CONSOLE_PAGES = ['overview', 'topology', 'alerts', 'outages', 'validation', 'events', 'cluster']
/** At least one for each of netqd's query classes. */
const QUERIES = [
  'show ip routes',
  'show alerts all',
  'show outages',
  'show changes',
  'show topology',
  'show impact spine01',
  'check cluster',
  'check all explain',
  'check all around 10s',
  `trace ${OTHER_SUBNET} from server01`,
]
  .map((line) => line.split(' '))
  .concat([['query', 'select hostname, count(*) from route group by hostname']])

type Activity = readonly [name: string, pauseMs: number, run: (count: number) => Promise<unknown>]

/** Rejects if something without a retention limit grows, or if netqd uses too much memory. */
export async function runSoak(lab: AlertLab, minutes: number, seed: number): Promise<void> {
  const { fabric, cluster, network, receivers } = lab
  const netq = (...words: string[]) => cluster.netq('ts01', ...words)
  const first = cluster.servers[0]!
  const random = new Random(seed)
  const durationMs = minutes * 60_000
  await createFirstBackups(cluster)
  await prepareOutageRunner(fabric, netq)
  const token = (await expectSuccess(netq(...'add api-token soak scope metrics'.split(' ')))).trim()
  const leave = await enterNetworkNamespace(network.namespacePath(AGENTS_ADDRESS))
  const samples = [] as UsageSample[]
  const samplesPath = join(tmpdir(), `netq-soak-${process.pid}.jsonl`)
  const problems = await withConsole(cluster, async (page) => {
    await receivers.start(network, AGENTS_ADDRESS, netq)
    const startedAt = performance.now()
    const sample = async () => {
      const seconds = Math.round((performance.now() - startedAt) / 1000)
      const taken = (await Promise.all(cluster.servers.map((server) => sampleUsage(server, seconds)))).flat()
      samples.push(...taken)
      appendFileSync(samplesPath, taken.map((one) => `${JSON.stringify(one)}\n`).join(''))
    }
    const activities: Activity[] = [
      ['samples', 5000, sample],
      ['queries', 2000, async (n) => JSON.parse((await netq(...QUERIES[n % QUERIES.length]!, 'json')).out)],
      ['scrapes', 15_000, () => scrape(first, token)],
      ['console pages', 30_000, (n) => page.goto(`/${CONSOLE_PAGES[n % CONSOLE_PAGES.length]}`)],
      ['faults', 40_000, () => injectOutage(fabric, random.pick(outages))],
      ['backups', 290_000, () => createFirstBackups(cluster)],
      // Only Redis dies, because a restart would hide what the other processes have leaked.
      ['failovers', 200_000, async () => (await cluster.master()).services.kill('redis')],
    ]
    print(`Samples go to ${samplesPath}`)
    const [failures] = await Promise.all([
      Promise.all(activities.map((activity) => repeat(activity, startedAt + durationMs))),
      churnFabric(fabric, netq, new Random(seed), durationMs, () => {}, { isBesideFaults: true }),
      churnHosts(fabric, new Random(seed), durationMs),
    ])
    return failures.flat()
  }).finally(leave)
  const usage = assessUsage(samples)
  const headers = ['Process or store', 'Unit', 'Quarter 1', '2', '3', '4', 'Largest', 'Limited by']
  print(`${receivers.notifications.length} notifications\n${formatTable(headers, usage.rows)}`)
  problems.push(...usage.problems, ...(receivers.notifications.length > 0 ? [] : ['nothing has paged']))
  if (problems.length > 0) throw new Error(problems.join('; '))
}

async function withConsole<T>(cluster: LabCluster, run: (page: Page) => Promise<T>): Promise<T> {
  // It is a bundle of its own, because the npm package ships this one without a browser's library.
  const { logIn, openBrowser, openPage }: typeof import('../util/browser.ts') = await import(
    join(import.meta.dirname, 'lab-browser.js')
  )
  const { address, paths } = cluster.servers[0]!
  installFakePam(PASSWORD, paths)
  const browser = await openBrowser(join(cluster.folder, 'browser'))
  try {
    const { page } = await openPage(browser, `https://${address}:${CONSOLE_PORT}`)
    await logIn(page, 'root', PASSWORD)
    await page.getByRole('navigation').first().waitFor()
    return await run(page)
  } finally {
    await browser.close()
  }
}

/** Returns a problem if the activity fails too often to count as load. */
async function repeat([name, pauseMs, run]: Activity, endsAt: number): Promise<string[]> {
  let count = 0
  let failed = 0
  while (performance.now() + pauseMs < endsAt) {
    await delay(pauseMs)
    await run(count++).catch((error: unknown) => {
      failed++
      print(`${name}, number ${count}: ${errorMessage(error)}`)
    })
  }
  print(`${count} ${name}, of which ${failed} failed`)
  return failed > MAX_FAILED_SHARE * count ? [`${failed} of ${count} ${name} failed`] : []
}

async function injectOutage(fabric: FabricNetwork, { nodes, begin, heal }: Outage): Promise<void> {
  const apply = (script: string) => Promise.all(nodes.map((name) => fabric.getNode(name).script(script)))
  await apply(begin)
  await delay(FAULT_MS)
  await apply(heal)
}
