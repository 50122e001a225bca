import { setTimeout } from 'node:timers/promises'
import type { CommandOutput } from '../cluster/run-cli.ts'
import { until } from '../util/until.ts'
import { comparisons, type StateComparison } from './expected-state.ts'
import type { FabricNetwork } from './network.ts'

/** Each poll runs commands on all nodes. */
const POLL_INTERVAL_MS = 1000
/** Separates the outputs of several commands in one script. */
const SEPARATOR = '--- next ---'

const MAX_REPORTED = 20

/** Runs `netq` on a telemetry server. */
export type NetqRunner = (...words: string[]) => Promise<CommandOutput>

/** Returns the hostnames of the agents that have this status. */
export async function listAgents(netq: NetqRunner, status: 'Fresh' | 'Rotten'): Promise<string[]> {
  const { out } = await netq('show', 'agents', 'json')
  const { agents } = JSON.parse(out) as { agents: { hostname: string; status: string }[] }
  return agents.filter((agent) => agent.status === status).map(({ hostname }) => hostname)
}

/**
 * Waits until netq's output matches each node's own tools. Rejects with the remaining differences after `ms`.
 */
export async function expectMatchingState(
  fabric: FabricNetwork,
  runNetq: NetqRunner,
  ms = 120_000,
): Promise<void> {
  let pending = comparisons
  await until(
    'netq matches the state of every node',
    async () => {
      const mismatches = await findDifferences(fabric, runNetq, pending)
      pending = pending.filter((view) => mismatches.has(view))
      if (pending.length === 0) return true
      await setTimeout(POLL_INTERVAL_MS)
      throw new Error(`\n${[...mismatches.values()].flat().slice(0, MAX_REPORTED).join('\n')}\n`)
    },
    ms,
  )
}

/** Returns the lines that only netq or only the node reports, per comparison. */
async function findDifferences(
  fabric: FabricNetwork,
  runNetq: NetqRunner,
  pendingViews: readonly StateComparison[],
): Promise<Map<StateComparison, string[]>> {
  // Sequential, because netqd limits concurrent queries per user.
  const shown: { hostname: string }[][] = []
  for (const { query } of pendingViews) {
    const { out, err, status } = await runNetq(...query.split(' '), 'json')
    if (status !== 0) throw new Error(`netq ${query}: ${err || out}`)
    const { notes, ...body } = JSON.parse(out) as {
      notes?: { sentence: string }[]
      [table: string]: unknown
    }
    if (notes) throw new Error(`netq ${query}: ${notes[0]?.sentence}`)
    shown.push(Object.values(body)[0] as { hostname: string }[])
  }
  const script = pendingViews.map((view) => view.nodeCommand).join(`\necho '${SEPARATOR}'\n`)
  const mismatches = await Promise.all(
    fabric.configured.map(async (self) => {
      const { name } = self.node
      const outputs = (await fabric.getNode(name).run('sh', '-c', script)).out.split(`${SEPARATOR}\n`)
      return pendingViews.flatMap((view, i) => {
        const netqLines = shown[i]!.filter(({ hostname }) => hostname === name).map(view.formatRow)
        const nodeLines = view.parseNodeOutput(outputs[i]!, self)
        const netq = netqLines.filter((line) => !nodeLines.includes(line)).map((line) => `only netq: ${line}`)
        const node = nodeLines
          .filter((line) => !netqLines.includes(line))
          .map((line) => `only the node: ${line}`)
        return [...netq, ...node].map((line) => ({ view, line: `${name}, ${view.query}: ${line}` }))
      })
    }),
  )
  return new Map(
    [...Map.groupBy(mismatches.flat(), ({ view }) => view)].map(([view, lines]) => [
      view,
      lines.map(({ line }) => line),
    ]),
  )
}
