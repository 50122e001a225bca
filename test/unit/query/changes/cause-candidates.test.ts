import { expect, it, onTestFinished } from 'vitest'
import { readCandidateRows } from '../../../../src/query/changes/causes/candidates.ts'
import { HOUR, NOW, SECOND } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

it('holds each value of a flapping row once, with the time of every change', async () => {
  const history = new HistoryFixture(NOW - HOUR)
  onTestFinished(() => history.close())
  const times = Array.from({ length: 100 }, (_, i) => NOW - (100 - i) * 10 * SECOND)
  for (const [i, at] of times.entries())
    history.add(at, 'leaf01', { link: { interface: 'swp1', state: i % 2 ? 'down' : 'up' } })

  const { timelines } = await readCandidateRows(
    { file: history.file, from: NOW - HOUR, to: NOW },
    { from: NOW - 60 * SECOND, to: NOW },
    ['leaf01'],
    Number.POSITIVE_INFINITY,
  )
  const changes = timelines[0].changes.filter(({ before }) => before)
  expect(changes.map(({ after }) => after.agentTime)).toEqual(times.slice(1))
  expect(new Set(changes.flatMap(({ before, after }) => [before.row, after.row])).size).toBe(2)
})
