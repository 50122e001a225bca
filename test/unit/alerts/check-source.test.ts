import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CheckSource, createCheckSource } from '../../../src/alerts/checks/check-source.ts'
import { ChangeSignal } from '../../../src/base/platform/daemon/trigger.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import type { CheckProgress } from '../../../src/protocol/checks/continuous-checks.ts'

test('reports a late poll, an incomplete test and an unsaved baseline as problems, for as long as they last', async () => {
  const root = mkdtempSync(join(tmpdir(), 'check-source-'))
  const netqdSocket = join(root, 'netqd.sock')
  const fakeNetqd = createServer().listen(netqdSocket)
  const source = createCheckSource(
    { ...resolvePaths(root), netqdSocket },
    createLog('notifier', 'error'),
    () => Promise.reject(new Error('Redis is down')),
    { watch: () => new ChangeSignal() },
  )
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  onTestFinished(async () => {
    clock.mockRestore()
    await source.stop()
    fakeNetqd.close().closeAllConnections()
    rmSync(root, { recursive: true })
  })
  const awaitPoll = async () => (await once(fakeNetqd, 'request'))[1] as ServerResponse
  const answer = (poll: ServerResponse, isPartial: boolean, extra: Partial<CheckProgress> = {}) => {
    const report = { id: 'bgp\tPolicy', conditions: [], unknownHosts: [], undecided: [], isPartial }
    const tests = [{ id: report.id, check: 'bgp', test: 'Policy' }]
    const progress: CheckProgress = { tests, reports: [report], results: [], hasMore: true }
    poll.setHeader('content-type', 'application/json').end(JSON.stringify({ ...progress, ...extra }))
    return awaitPoll()
  }
  await once(fakeNetqd, 'listening')
  source.start([])
  const first = await awaitPoll()
  expect(source.getProblem()).toBeUndefined()
  clock.mockReturnValue(31_000)
  expect(source.getProblem()).toBe('the checks have given no result for over 30 s')
  const second = await answer(first, true)
  expect(source.getProblem()).toMatch(/ran out of time .*: bgp: Policy$/)
  const third = await answer(second, false, { baselineEdit: { basedOn: '', rows: [['revision', '{}']] } })
  expect(source.getProblem()).toBeUndefined()
  clock.mockReturnValue(42_000)
  await answer(third, false)
  expect(source.getProblem()).toMatch(/^cannot save the baseline.*: Redis is down$/)
})

test('a replica is cold until every test has a result, and again when netqd stops', async () => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  onTestFinished(() => clock.mockRestore())
  const query = vi.fn()
  const startLoop = vi.fn()
  const source = new CheckSource(
    { query, startLoop, applyBaselineEdit: vi.fn() },
    createLog('notifier', 'error'),
  )
  source.standBy(0)
  const poll = async (seconds, id?) => {
    clock.mockReturnValue(1000 * seconds)
    if (id)
      query.mockResolvedValue({
        tests: [{ id: 'a' }, { id: 'b' }],
        reports: [{ id, isPartial: false }],
        results: [],
      })
    else query.mockRejectedValue(new Error('not running'))
    await startLoop.mock.calls[0][0](new AbortController().signal)
    return source.getColdSeconds()
  }
  expect(await poll(40, 'a')).toBe(40)
  expect(await poll(50, 'b')).toBeUndefined()
  expect(await poll(60)).toBeUndefined()
  expect(await poll(90)).toBe(40)
})

/** A source whose netqd is a fake with a test of paths and a slow test, both of which have passed. */
function createPolledSource() {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  onTestFinished(() => clock.mockRestore())
  const query = vi.fn()
  const startLoop = vi.fn()
  const source = new CheckSource(
    { query, startLoop, applyBaselineEdit: vi.fn() },
    createLog('notifier', 'error'),
  )
  const tests = [
    { id: 'paths', check: 'reachability', test: 'Forwarding Paths' },
    { id: 'slow', check: 'redundancy', test: 'Nodes', isSlow: true },
  ]
  const results = tests.map(({ check }) => ({ check, verdict: 'passed' }))
  const poll = async (seconds, { ran = [], behind = [], isPartial = false }) => {
    clock.mockReturnValue(1000 * seconds)
    const reports = ran.map((id) => ({ id, conditions: [], unknownHosts: [], undecided: [], isPartial }))
    query.mockResolvedValue({ tests, reports, behind, results })
    await startLoop.mock.calls[0][0](new AbortController().signal)
  }
  const listVerdicts = () => source.listResults().map(({ verdict }) => verdict)
  return { source, clock, poll, listVerdicts }
}

test('a check that stays behind the changes does not pass, and becomes a problem', async () => {
  const { source, poll, listVerdicts } = createPolledSource()
  source.start([])
  await poll(0, { ran: ['paths', 'slow'] })
  await poll(11, { behind: ['slow'] })
  expect(listVerdicts()).toEqual(['passed', 'unknown'])
  expect(source.listPendingChecks()).toEqual(['redundancy'])
  expect(source.getProblem()).toBeUndefined()
  await poll(31, { behind: ['slow'] })
  expect(source.getProblem()).toMatch(/over 30 s behind the changes: redundancy: Nodes$/)
  await poll(32, { ran: ['slow'] })
  expect([listVerdicts(), source.getProblem()]).toEqual([['passed', 'passed'], undefined])
})

test('no check passes while netqd is busy with one poll', async () => {
  const { source, clock, poll, listVerdicts } = createPolledSource()
  source.start([])
  await poll(0, { ran: ['paths', 'slow'] })
  clock.mockReturnValue(11_000)
  expect(listVerdicts()).toEqual(['unknown', 'unknown'])
})

test('a replica is cold while a result is partial, or a test that pages wait for is behind', async () => {
  const { source, poll } = createPolledSource()
  source.standBy(0)
  await poll(0, { ran: ['paths', 'slow'] })
  await poll(40, { behind: ['slow'] })
  expect(source.getColdSeconds()).toBeUndefined()
  await poll(80, { behind: ['paths'] })
  expect(source.getColdSeconds()).toBe(40)
  await poll(81, { ran: ['paths'] })
  await poll(120, { ran: ['paths'], isPartial: true })
  expect(source.getColdSeconds()).toBe(39)
})
