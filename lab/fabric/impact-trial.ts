import { setTimeout as delay } from 'node:timers/promises'
import { until } from '../util/until.ts'
import type { NetqRunner } from './compare.ts'
import type { LabNode } from './node.ts'

/** A node, or one of its links. */
export interface LabFailure {
  readonly node: string
  /** The ports that go down. */
  readonly ports: readonly string[]
  readonly isLink: boolean
}

interface Pair {
  readonly result: string
  readonly from: string
  readonly source: string
  readonly destination: string
}

interface Prediction {
  readonly result: string
  readonly pairs: readonly Pair[]
  readonly impact: readonly { readonly code: string }[]
}

const RECOVERY_TIMEOUT_MS = 120_000
/** BGP reacts to a lost carrier at once, and the lab's VRRP within 2 s. */
const RECONVERGENCE_MS = 2500
/** Well below the hold time of the fabric's sessions, which the stopped daemons must not exceed. */
const FROZEN_TIMEOUT_MS = 15_000

/** As on a switch, the kernel skips a next hop without carrier. Otherwise only a routing daemon would. */
const FREEZE_SCRIPT = `[ -e /run/frr/bgpd.pid ] || exit 0
for file in /proc/sys/net/ipv[46]/conf/*/ignore_routes_with_linkdown; do echo 1 >$file; done
kill -STOP $(cat /run/frr/bgpd.pid)`
const THAW_SCRIPT = FREEZE_SCRIPT.replace('echo 1', 'echo 0').replace('-STOP', '-CONT')

/** A port that goes down loses its static routes and IPv6 addresses. Prints what restores the routes. */
const SAVE_SCRIPT = `echo 1 >/proc/sys/net/ipv6/conf/all/keep_addr_on_down
for v in 4 6; do ip -$v route show proto boot | sed "s/^/ip -$v route replace /"; done`

/** @param segments the ports of each cable, or of each unmanaged switch */
export function listFailures(segments: readonly (readonly { node: string; port: string }[])[]): LabFailure[] {
  const nodes = [...Map.groupBy(segments.flat(), ({ node }) => node)]
  const links = segments.flatMap((ends) => (ends.length === 2 ? ends.slice(0, 1) : ends))
  return [
    ...nodes.map(([node, ends]) => ({ node, ports: ends.map(({ port }) => port), isLink: false })),
    ...links.map(({ node, port }) => ({ node, ports: [port], isLink: true })),
  ]
}

/** Compares `show impact` with real pings between all the pairs that it lists. */
export class ImpactTrial {
  private readonly nodes: readonly LabNode[]
  private readonly netq: NetqRunner
  private readonly waitUntilHealthy: () => Promise<void>

  constructor(nodes: readonly LabNode[], netq: NetqRunner, waitUntilHealthy: () => Promise<void>) {
    this.nodes = nodes
    this.netq = netq
    this.waitUntilHealthy = waitUntilHealthy
  }

  /** Prints a line for each failure. */
  async runAll(failures: readonly LabFailure[], print: (line: string) => void): Promise<void> {
    for (const failure of failures) {
      const { result, summary } = await this.run(failure)
      print(
        `${`${failure.node} ${failure.isLink ? failure.ports : ''}`.padEnd(15)}${result.padEnd(15)}${summary}`,
      )
    }
  }

  /**
   * Rejects if a prediction is wrong. A pair that survives must answer while BGP is stopped on every node,
   * and after it has converged. A pair that is cut must not answer then.
   */
  async run(failure: LabFailure): Promise<{ result: string; summary: string }> {
    const { result, pairs, impact } = await this.predict(failure)
    const { survives = [], cut = [], reconvergence = [] } = Object.groupBy(pairs, (pair) => pair.result)
    const node = this.getNode(failure.node)
    const setPorts = (state: string) => failure.ports.map((port) => `ip link set ${port} ${state}\n`).join('')
    const routes = await node.script(SAVE_SCRIPT)
    try {
      const stalled = await this.withoutBgp(async () => {
        await node.script(setPorts('down'))
        await until(
          'what survives answers without BGP',
          () => this.expectAnswers(survives),
          FROZEN_TIMEOUT_MS,
        )
        return this.listUnanswered(reconvergence)
      })
      await delay(RECONVERGENCE_MS)
      await until('what survives answers after BGP has converged', () => this.expectAnswers(survives))
      const lost = await this.listUnanswered([...cut, ...reconvergence])
      const wrong = cut.filter((pair) => !lost.includes(pair))
      if (wrong.length > 0) throw new Error(`cut, but answered: ${formatPairs(wrong)}`)
      const summary = `${survives.length} survive, ${cut.length} cut, ${reconvergence.length} reconvergence (${stalled.length} lost at first, ${lost.length - cut.length} after it)`
      return { result, summary: [summary, ...new Set(impact.map(({ code }) => code))].join('; ') }
    } finally {
      await node.script(`${setPorts('up')}${routes}`)
      await this.waitUntilHealthy()
    }
  }

  /** Waits until the prediction is stable, and all its pairs answer. */
  private async predict({ node, ports, isLink }: LabFailure): Promise<Prediction> {
    const ask = async () =>
      (await this.netq(node, 'show', 'impact', ...(isLink ? ['interface', ...ports] : []), 'detail', 'json'))
        .out
    let text = ''
    const isStable = async () => {
      text = await ask()
      return (await this.expectAnswers(JSON.parse(text).pairs)) && text === (await ask())
    }
    await until('all pairs answer before the failure', isStable, RECOVERY_TIMEOUT_MS)
    return JSON.parse(text)
  }

  private async withoutBgp<T>(work: () => Promise<T>): Promise<T> {
    try {
      await Promise.all(this.nodes.map((node) => node.script(FREEZE_SCRIPT)))
      return await work()
    } finally {
      await Promise.all(this.nodes.map((node) => node.script(THAW_SCRIPT)))
    }
  }

  private async expectAnswers(pairs: readonly Pair[]): Promise<true> {
    const lost = await this.listUnanswered(pairs)
    if (lost.length > 0) throw new Error(`no answer: ${formatPairs(lost)}`)
    return true
  }

  private async listUnanswered(pairs: readonly Pair[]): Promise<Pair[]> {
    const bySource = Map.groupBy(pairs, ({ from, source }) => `${from} ${source}`)
    const lost = bySource.values().map(async (own) => {
      const { from, source } = own[0]!
      const targets = own.map(({ destination }) => destination)
      const { out } = await this.getNode(from).run('fping', '-a', '-r0', '-t500', '-S', source, ...targets)
      return own.filter(({ destination }) => !out.split(/\s+/).includes(destination))
    })
    return (await Promise.all(lost)).flat()
  }

  private getNode(name: string): LabNode {
    return this.nodes.find((node) => node.name === name)!
  }
}

const formatPairs = (pairs: readonly Pair[]) =>
  pairs.map(({ from, destination }) => `${from} to ${destination}`).join(', ')

/** LLDP returns later than the routes do. */
export const waitForCables = (netq: NetqRunner, count: number): Promise<void> =>
  until(
    'LLDP shows every cable',
    async () => JSON.parse((await netq('show', 'lldp', 'count', 'json')).out).count >= 2 * count,
  )
