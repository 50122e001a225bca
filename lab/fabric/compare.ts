import { setTimeout } from 'node:timers/promises'
import type { CommandOutput } from '../cluster/run-cli.ts'
import { until } from '../util/until.ts'
import { comparisons, type StateComparison } from './expected-state.ts'
import type { FabricNetwork } from './network.ts'

/** Between two looks, in milliseconds: each asks all nodes. */
const POLL_INTERVAL_MS = 1000
/** Between the answers of a node to several questions. */
const SEPARATOR = '--- next ---'

/** So many differences are told. */
const MAX_REPORTED = 20

/** Types a question on a telemetry server. */
export type NetqRunner = (...words: string[]) => Promise<CommandOutput>

/**
 * Waits until netq shows of every node what the node says itself, in each view. Rejects with what is still
 * different after `ms` milliseconds.
 */
export async function expectMatchingState(
  fabric: FabricNetwork,
  runNetq: NetqRunner,
  ms = 120_000,
): Promise<void> {
  let pending = comparisons
  await until(
    'netq shows what every node says itself',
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

/** What only one of the two says, by view: `leaf01: netq show bgp only: swp51 65020 ...`. */
async function findDifferences(
  fabric: FabricNetwork,
  runNetq: NetqRunner,
  pendingViews: readonly StateComparison[],
): Promise<Map<StateComparison, string[]>> {
  // One after another: netqd takes so many questions of one user at a time, and no more.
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
