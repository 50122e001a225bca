import { setTimeout as delay } from 'node:timers/promises'
import { expectSuccess } from '../cluster/form.ts'
import type { CommandOutput } from '../cluster/run-cli.ts'
import { until } from '../util/until.ts'
import type { NetqRunner } from './compare.ts'
import type { FabricNetwork } from './network.ts'
import { EXTERNAL, OTHER_SUBNET, OUTAGE_SOURCE, type Outage, SAME_SUBNET } from './outages.ts'
import { repairRouterMacs } from './router-mac-repair.ts'

/** Times are in milliseconds since the fault, and undefined if the deadline passed. */
export interface OutageResult {
  readonly name: string
  readonly checkFailedMs: number | undefined
  readonly traceStoppedMs: number | undefined
  readonly explainedMs: number | undefined
  readonly failedChecks: readonly string[]
  /** The last outputs of `check all explain` and of the trace. */
  readonly outputs: string
}

const POLL_INTERVAL_MS = 1000
/** For all agents to report a withdrawn route. */
const SETTLING_MS = 3000
const PING_TIMEOUT_MS = 20_000
const RECOVERY_TIMEOUT_MS = 90_000
const EXPLAINED_ROWS = 3

/** Returns the checks that fail. That of the cluster is left out: it depends on this machine's disk. */
export async function listFailedChecks(netq: NetqRunner): Promise<string[]> {
  const { out } = await netq('check', 'all', 'json')
  const { checks } = JSON.parse(out) as { checks: { check: string; verdict: string }[] }
  return checks
    .filter(({ check, verdict }) => verdict === 'failed' && check !== 'cluster')
    .map(({ check }) => check)
}

/** Injects outages one at a time, with a real ping as the judge of each. */
export class OutageRunner {
  private readonly fabric: FabricNetwork
  private readonly netq: NetqRunner
  private readonly deadlineMs: number

  /** @param deadlineMs the time that netq has to notice an outage */
  constructor(fabric: FabricNetwork, netq: NetqRunner, deadlineMs: number) {
    this.fabric = fabric
    this.netq = netq
    this.deadlineMs = deadlineMs
  }

  /** Rejects if the outage does not break the ping, or if the network or netq does not recover from it. */
  async run(outage: Outage): Promise<OutageResult> {
    const runOnNodes = (script: string) =>
      Promise.all(outage.nodes.map((name) => this.fabric.getNode(name).script(script)))
    if (outage.cleanup) {
      const isReached = async () =>
        (await this.traceTo(outage.target)).status === 0 && this.ping(outage.target)
      await until(`${outage.target} is reachable`, isReached, RECOVERY_TIMEOUT_MS)
      await this.learnBaseline()
    }
    const startedAt = performance.now()
    try {
      await runOnNodes(outage.begin)
      const [result] = await Promise.all([this.observe(outage, startedAt), this.waitUntilBroken(outage)])
      if (await this.ping(outage.target)) throw new Error(`the ping has found a way around ${outage.name}`)
      return result
    } finally {
      await runOnNodes(outage.heal)
      await this.waitUntilHealthy()
      if (outage.cleanup) {
        await runOnNodes(outage.cleanup)
        await this.waitUntilBroken(outage)
        await this.acceptLosses()
      }
    }
  }

  /** Saves the two minutes that netq takes to expect what works. */
  async learnBaseline(): Promise<void> {
    await expectSuccess(this.netq('learn', 'baseline'))
  }

  private async acceptLosses(): Promise<void> {
    const isAccepted = async () => {
      await delay(SETTLING_MS)
      const { out } = await this.netq('accept', 'loss', 'all')
      if ((await listFailedChecks(this.netq)).length > 0) throw new Error(out)
      return true
    }
    await until('the losses are accepted', isAccepted, RECOVERY_TIMEOUT_MS)
  }

  waitUntilBroken({ name, target }: Outage): Promise<void> {
    return until(`${name} breaks the ping`, async () => !(await this.ping(target)), PING_TIMEOUT_MS)
  }

  private async observe(outage: Outage, startedAt: number): Promise<OutageResult> {
    let checkFailedMs: number | undefined
    let traceStoppedMs: number | undefined
    let explainedMs: number | undefined
    let failedChecks = [] as string[]
    let explanation = ''
    let trace = ''
    const getElapsedMs = () => performance.now() - startedAt
    while (
      getElapsedMs() < this.deadlineMs &&
      [checkFailedMs, traceStoppedMs, explainedMs].includes(undefined)
    ) {
      await delay(POLL_INTERVAL_MS)
      failedChecks = await listFailedChecks(this.netq)
      if (failedChecks.length > 0) checkFailedMs ??= getElapsedMs()
      const traced = await this.traceTo(outage.target)
      // A trace that says delivered again has not stopped.
      traceStoppedMs = traced.status === 0 ? undefined : (traceStoppedMs ?? getElapsedMs())
      trace = traced.out
      if (failedChecks.length === 0 || explainedMs !== undefined) continue
      explanation = (await this.netq('check', 'all', 'explain')).out
      if (namesCause(explanation, outage)) explainedMs = getElapsedMs()
    }
    return {
      name: outage.name,
      checkFailedMs,
      traceStoppedMs,
      explainedMs,
      failedChecks,
      outputs: explanation + trace,
    }
  }

  /** Waits until the pings work and netq reports no failure. */
  waitUntilHealthy(): Promise<void> {
    const isHealthy = async () => {
      await delay(POLL_INTERVAL_MS)
      await repairRouterMacs(this.fabric)
      await this.announceServers()
      for (const target of [SAME_SUBNET, OTHER_SUBNET, EXTERNAL]) {
        if (!(await this.ping(target))) throw new Error(`${target} does not answer`)
        const { status, out } = await this.traceTo(target)
        if (status !== 0) throw new Error(out)
      }
      const [failed] = await listFailedChecks(this.netq)
      if (failed !== undefined) throw new Error((await this.netq('check', failed)).out)
      return true
    }
    return until('the network is healthy, and netq agrees', isHealthy, RECOVERY_TIMEOUT_MS)
  }

  /** The kernel collects the neighbor entry of a silent server, and EVPN then withdraws the exit's route. */
  async announceServers(): Promise<void> {
    const gateway = `$(ip -4 -o address show eth1 | sed -E 's/.* inet ([0-9.]+)\\.[0-9]+\\/.*/\\1.1/; q')`
    const servers = this.fabric.nodes.filter(({ name }) => name.startsWith('server'))
    await Promise.all(servers.map((node) => node.run('sh', '-c', `ping -n -c1 -W1 ${gateway}`)))
  }

  private traceTo(target: string): Promise<CommandOutput> {
    return this.netq('trace', target, 'from', OUTAGE_SOURCE, 'bidir')
  }

  private async ping(target: string): Promise<boolean> {
    const { status } = await this.fabric.getNode(OUTAGE_SOURCE).run('ping', '-n', '-c1', '-W1', target)
    return status === 0
  }
}

function namesCause(explanation: string, { nodes, cause }: Outage): boolean {
  const [, table = ''] = /causes first:\n.*\n-[- ]*\n([\s\S]*?)(\n\n|$)/.exec(explanation) ?? []
  const rows = table.split('\n').slice(0, EXPLAINED_ROWS)
  return rows.some((row) => nodes.some((node) => row.includes(node)) && cause.test(row))
}

/** Formats one line per outage: the seconds until each command noticed it, and the checks that failed. */
export function formatOutageResult(result: OutageResult): string {
  const format = (ms: number | undefined) =>
    (ms === undefined ? 'MISSED' : `${Math.ceil(ms / 1000)} s`).padStart(6)
  const { name, checkFailedMs, traceStoppedMs, explainedMs, failedChecks } = result
  const times = `check ${format(checkFailedMs)}, trace ${format(traceStoppedMs)}, explain ${format(explainedMs)}`
  return `${name.padEnd(23)} ${times}  ${failedChecks.join(' ')}`
}
