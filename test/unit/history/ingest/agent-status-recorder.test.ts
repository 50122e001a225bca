import { expect, it, onTestFinished } from 'vitest'
import { recordAgentStatuses } from '../../../../src/history/ingest/agent-status-recorder.ts'
import { agent, FakeReader, HOUR, NOW } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

it('does not record the backlog of an agent, which is unknown at an earlier time', async () => {
  const history = new HistoryFixture(NOW - HOUR)
  onTestFinished(() => history.close())
  const reader = new FakeReader([agent('leaf01', {}, { unacknowledgedBatches: 5 })])
  await recordAgentStatuses(reader, history.file, NOW - 1000)
  const request = { question: 'agents', args: { json: true } } as const
  const readBacklog = async (store) => JSON.parse((await history.query(request, store)).body).agents
  expect(await readBacklog(reader)).toMatchObject([{ unacknowledgedBatches: 5 }])
  expect(await readBacklog(history.history.openAt(NOW, NOW))).toMatchObject([{ unacknowledgedBatches: null }])
})
