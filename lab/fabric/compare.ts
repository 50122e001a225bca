import { setTimeout } from 'node:timers/promises'
import type { Answer } from '../cluster/run-cli.ts'
import { until } from '../util/until.ts'
import { type View, views } from './expected-state.ts'
import type { FabricNetwork } from './network.ts'

/** Between two looks, in milliseconds: each asks all nodes. */
const LOOK_AGAIN_MS = 1000
/** Between the answers of a node to several questions. */
const NEXT = '--- next ---'

/** So many differences are told. */
const SHOWN = 20

/** Types a question on a telemetry server. */
export type Ask = (...words: string[]) => Promise<Answer>

/**
 * Waits until netq shows of every node what the node says itself, in each view. Rejects with what is still
 * different after `ms` milliseconds.
 */
export async function expectSame(fabric: FabricNetwork, ask: Ask, ms = 120_000): Promise<void> {
  let left = views
  await until(
    'netq shows what every node says itself',
    async () => {
      const found = await differences(fabric, ask, left)
      left = left.filter((view) => found.has(view))
      if (left.length === 0) return true
      await setTimeout(LOOK_AGAIN_MS)
      throw new Error(`\n${[...found.values()].flat().slice(0, SHOWN).join('\n')}\n`)
    },
    ms,
  )
}

/** What only one of the two says, by view: `leaf01: netq show bgp only: swp51 65020 ...`. */
async function differences(
  fabric: FabricNetwork,
  ask: Ask,
  asked: readonly View[],
): Promise<Map<View, string[]>> {
  // One after another: netqd takes so many questions of one user at a time, and no more.
  const shown: { hostname: string }[][] = []
  for (const { question } of asked) {
    const { out, err, status } = await ask(...question.split(' '), 'json')
    if (status !== 0) throw new Error(`netq ${question}: ${err || out}`)
    const { notes, ...answer } = JSON.parse(out) as {
      notes?: { sentence: string }[]
      [table: string]: unknown
    }
    if (notes) throw new Error(`netq ${question}: ${notes[0]?.sentence}`)
    shown.push(Object.values(answer)[0] as { hostname: string }[])
  }
  const script = asked.map((view) => view.asked).join(`\necho '${NEXT}'\n`)
  const found = await Promise.all(
    fabric.configured.map(async (self) => {
      const { name } = self.node
      const answers = (await fabric.named(name).run('sh', '-c', script)).out.split(`${NEXT}\n`)
      return asked.flatMap((view, i) => {
        const ours = shown[i]!.filter(({ hostname }) => hostname === name).map(view.ours)
        const theirs = view.theirs(answers[i]!, self)
        const netq = ours.filter((line) => !theirs.includes(line)).map((line) => `only netq: ${line}`)
        const node = theirs.filter((line) => !ours.includes(line)).map((line) => `only the node: ${line}`)
        return [...netq, ...node].map((line) => ({ view, line: `${name}, ${view.question}: ${line}` }))
      })
    }),
  )
  return new Map(
    [...Map.groupBy(found.flat(), ({ view }) => view)].map(([view, lines]) => [
      view,
      lines.map(({ line }) => line),
    ]),
  )
}
