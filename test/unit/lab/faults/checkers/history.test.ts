import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { LabServer } from '../../../../../lab/cluster/server.ts'
import { HistoryChecker } from '../../../../../lab/faults/checkers/history.ts'
import { StateModel } from '../../../../../lab/verify/state-model.ts'
import { HistoryDb } from '../../../../../src/history/storage/history-db.ts'
import { batchLineEncoders } from '../../../../../src/protocol/core/batch.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'pasts-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const payloadAt = (ms: number) => batchLineEncoders.put('link', `swp${ms % 3}`, `{"mtu":${ms}}`)

/** A server whose history has changes at these timestamps. */
function server(name: string, known: readonly number[]): LabServer {
  const history = join(folder, name)
  const file = new HistoryDb(history)
  file.metadata.setStartTime(0)
  for (const ms of known)
    file.appendEntry({ id: `${ms}-0`, host: 'agent1', seq: ms, changed: ms, text: payloadAt(ms) })
  file.metadata.setCheckpoint({ cursor: '20-0', replid: '', restored: '', tables: '', until: 20 })
  file.close()
  return { name, paths: { history } } as LabServer
}
const all = Array.from({ length: 20 }, (_, i) => i + 1)
const steps = all.map((at) => ({ at, payload: payloadAt(at) }))
const taken = [{ host: 'agent1', before: new StateModel(), steps }]

test('accepts a complete history and reports a missing change', async () => {
  const right = server('ts01', all)
  expect(await new HistoryChecker().findViolations([right], taken, '20-0', false)).toEqual([])
  const lacking = server('ts02', [...all.slice(0, 9), ...all.slice(10)])
  const found = await new HistoryChecker().findViolations([right, lacking], taken, '20-0', false)
  expect(found).toContain('the history of ts02 differs from the journal of agent1 at 10')
  expect(found.at(-1)).toMatch(/^the history of ts02 has 19 changes of agent1, 20 expected: /)
  expect(found.filter((one) => one.includes('ts01'))).toEqual([])
})

test('compares the servers with each other after a restore', async () => {
  const others = [server('ts01', all.slice(0, 9)), server('ts02', all.slice(0, 9))]
  expect(await new HistoryChecker().findViolations(others, taken, '20-0', true)).toEqual([])
  const found = await new HistoryChecker().findViolations(
    [...others, server('ts03', all)],
    taken,
    '20-0',
    true,
  )
  expect(found).toContain('the histories of ts01 and ts03 differ in agent1 at 20')
})

test('verifies only the changes since the clocks are right, on top of the earlier ones', async () => {
  const YEAR_MS = 365 * 86_400_000
  const wrong = steps.map(({ at, payload }) => ({ at: at > 3 && at < 8 ? at + YEAR_MS : at, payload }))
  const batches = [{ ...taken[0]!, steps: wrong }]
  const verify = (one: LabServer, clocksRightSince?: number) =>
    new HistoryChecker().findViolations([one], batches, '20-0', false, clocksRightSince)
  const right = server('ts01', all)
  const lacking = server('ts02', all.toSpliced(14, 1))
  expect(await verify(right)).not.toEqual([])
  // With the checker's margin, the times after 7 count.
  expect(await verify(right, 7 - 15_000)).toEqual([])
  expect(await verify(lacking, 7 - 15_000)).toContain(
    'the history of ts02 differs from the journal of agent1 at 15',
  )
})
