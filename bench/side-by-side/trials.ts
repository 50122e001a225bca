import { setTimeout as delay } from 'node:timers/promises'
import type { AlertRunner } from '../../lab/fabric/alert-run.ts'
import type { FabricNetwork } from '../../lab/fabric/network.ts'
import type { NodeScripts } from '../../lab/fabric/outages.ts'
import { repairRouterMacs } from '../../lab/fabric/router-mac-repair.ts'
import { until } from '../../lab/util/until.ts'
import { errorMessage } from '../../src/base/platform/log.ts'
import { listLostPairs, type PingPair } from './ping-mesh.ts'
import type { Page, PrometheusStack } from './stack.ts'

export const TOOLS = ['netq', 'Prometheus'] as const
type Pages = Readonly<Record<(typeof TOOLS)[number], readonly Page[]>>

export interface Fault extends NodeScripts {
  readonly name: string
}

export interface Trial {
  readonly fault: Fault
  readonly losesPings: boolean
  /** From the fault until both tools are quiet again. Their times count from the fault. */
  readonly pages: Pages
}

export interface Contest {
  readonly fabric: FabricNetwork
  readonly mesh: readonly PingPair[]
  readonly runner: AlertRunner
  readonly stack: PrometheusStack
  listPages(since: number): Pages
}

/** A fault lasts until both tools have paged, or this long. */
export const DEADLINE_MS = 30_000
/** A page that was on its way at the repair arrives within this time. */
const STRAGGLER_MS = 8000
const SCRAPE_INTERVAL_MS = 5000
const RECOVERY_MS = 60_000

/** Returns the trial, and whether the network and both tools are ready for another. */
export async function runTrial(contest: Contest, fault: Fault): Promise<{ trial: Trial; problem?: string }> {
  const { fabric, mesh, runner, listPages } = contest
  // The last notification came with an evaluation, whose phase would otherwise decide each time.
  await delay(Math.random() * SCRAPE_INTERVAL_MS)
  const startedAt = performance.now()
  await runner.apply(fault, 'begin')
  while (
    performance.now() - startedAt < DEADLINE_MS &&
    TOOLS.some((tool) => listPages(startedAt)[tool].length === 0)
  )
    await delay(200)
  const losesPings = (await listLostPairs(fabric, mesh)).length > 0
  await runner.apply(fault, 'heal')
  const problem = await waitUntilQuiet(contest).then(() => undefined, errorMessage)
  return { trial: { fault, losesPings, pages: listPages(startedAt) }, ...(problem && { problem }) }
}

export async function waitUntilQuiet({ fabric, mesh, runner, stack }: Contest): Promise<void> {
  const earliest = performance.now() + STRAGGLER_MS
  const isQuiet = async () => {
    await delay(2000)
    await repairRouterMacs(fabric)
    const [lost] = await listLostPairs(fabric, mesh)
    // A server remembers a smaller path MTU for ten minutes.
    if (lost) await Promise.all(fabric.nodes.map((node) => node.run('ip', 'route', 'flush', 'cache')))
    if (lost) throw new Error(`${lost.from.name} cannot ping ${lost.target}`)
    if (stack.firing.length > 0 || performance.now() < earliest) throw new Error(stack.firing.join('; '))
    // Many faults break the same object, whose third alert would stay open.
    await runner.acceptAlerts(({ summary }) => summary.includes('(flapping)'))
    await runner.waitUntilQuiet(1)
    return true
  }
  await until('the network recovers, and both tools are quiet', isQuiet, RECOVERY_MS)
}
