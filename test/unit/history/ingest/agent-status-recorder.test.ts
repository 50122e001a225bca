import { expect, it, onTestFinished } from 'vitest'
import { recordAgentStatuses } from '../../../../src/history/ingest/agent-status-recorder.ts'
import { NOT_COLLECTED_YET } from '../../../../src/protocol/read-model.ts'
import { agent, FakeReader, HOUR, NOW, polledDevice, SECOND } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

it.each([
  ['soon while an agent has yet to read a table', NOT_COLLECTED_YET, NOW, 500],
  ['soon if the heartbeat has cut that reason short', 'not col...', NOW, 500],
  ['at its usual pace if that agent is silent', NOT_COLLECTED_YET, NOW - HOUR, 15_000],
  ['at its usual pace if a table has failed', 'timed out', NOW, 15_000],
])('looks again %s', async (_, why, seen, delayMs) => {
  const history = new HistoryFixture(NOW - HOUR)
  onTestFinished(() => history.close())
  const reader = new FakeReader([agent('leaf01', { seen }, { unreadable: { link: { since: seen, why } } })])
  expect(await recordAgentStatuses(reader, history.file, NOW)).toBe(delayMs)
})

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

it('records the state of a polled device at each change, and not at each poll', async () => {
  const history = new HistoryFixture(NOW - HOUR)
  onTestFinished(() => history.close())
  const record = (secondsAgo: number, status: object) => {
    const seen = NOW - secondsAgo * SECOND
    const device = polledDevice('fw1', { answered: seen, ...status }, { seen }, ['bgp', 'bgp-details'])
    return recordAgentStatuses(new FakeReader([device]), history.file, seen)
  }
  for (const secondsAgo of [600, 585, 570]) await record(secondsAgo, {})
  for (const secondsAgo of [300, 285, 270])
    await record(secondsAgo, { state: 'login-refused', answered: NOW - 315 * SECOND, retry: secondsAgo })
  expect(history.file.agents.readBetween('fw1', 0, NOW, 100)).toHaveLength(2)
  const readAt = async (secondsAgo: number) => {
    const store = history.history.openAt(NOW - secondsAgo * SECOND, NOW)
    return JSON.parse((await history.query({ question: 'agents', args: { json: true } }, store)).body).agents
  }
  expect(await readAt(400)).toMatchObject([{ version: 'polled', device: { notProvided: ['bgp'] } }])
  expect(await readAt(0)).toMatchObject([
    {
      status: 'Rotten',
      device: { state: 'login-refused' },
      agentUptime: null,
      lastChanged: NOW / 1000 - 315,
    },
  ])
})
