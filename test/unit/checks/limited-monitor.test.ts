import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { CheckFinding, CheckResult } from '../../../src/checks/engine/evaluate.ts'
import { toUnknownOutcome } from '../../../src/checks/engine/row-tests.ts'
import { createChangeFeed } from '../../../src/checks/monitor/change-feed.ts'
import { FindingLocator } from '../../../src/checks/monitor/finding-locator.ts'
import { PathJournal } from '../../../src/checks/monitor/path-journal.ts'
import { buildTestReport } from '../../../src/checks/monitor/test-report.ts'
import { MAX_SAVED_MS, TestSchedule } from '../../../src/checks/monitor/test-schedule.ts'
import { forwardingTest } from '../../../src/checks/reachability/forwarding-paths.ts'
import { reachabilityCheck } from '../../../src/checks/reachability.ts'
import { NetworkState } from '../../../src/network/state/network-state.ts'
import { MIN_OUTAGE_MS } from '../../../src/protocol/outages/outage.ts'
import { LogFollower } from '../../../src/store/read/log-follower.ts'
import { vxlanTable } from '../../../src/tables/l2/vxlan.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { lldpTable } from '../../../src/tables/link/lldp.ts'
import { listNumbers, listSides, readLimit } from '../../support/limits.ts'
import { AlertPipeline } from '../../support/notifier/alert-pipeline.ts'
import { healthy, NOW } from '../../support/query/fake-reader.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const network = leafSpine()
const tables = [linkTable, lldpTable, vxlanTable]
const snapshot = await NetworkState.load(tables, network.reader(), [...network.agents.values()], healthy, NOW)

describe('lost coverage', () => {
  it('is one alert for all tests, which resolves when coverage is back', async () => {
    const fakeLimit = vi.spyOn(reachabilityCheck, 'listLimits').mockReturnValue(['a limit'])
    onTestFinished(() => fakeLimit.mockRestore())
    const pipeline = await new AlertPipeline(leafSpine()).run(20)
    expect(pipeline.pages).toEqual([
      expect.stringMatching(/^WARNING lost coverage: check reachability.*: a limit/),
    ])
    fakeLimit.mockRestore()
    await pipeline.failOver().run(90)
    expect(pipeline.alerts.filter(({ state }) => state !== 'resolved')).toEqual([])
    expect(pipeline.events.at(-1)).toMatchObject({ recovers: expect.anything() })
  })

  it('pages for a deadline only if it is missed for over a minute', async () => {
    const fakeTest = vi
      .spyOn(forwardingTest, 'createEvaluator')
      .mockReturnValue(() => toUnknownOutcome('slow', 'deadline'))
    onTestFinished(() => fakeTest.mockRestore())
    const pipeline = await new AlertPipeline(leafSpine()).run(60)
    expect(pipeline.pages).toEqual([])
    expect((await pipeline.run(20)).pages).toEqual([expect.stringMatching(/^WARNING lost coverage/)])
  })
})

describe('the report of a test', () => {
  const toFinding = (item: unknown, fields = {}): CheckFinding => ({
    ...{ hostname: 'leaf01', test: 'Test', verdict: 'failed', about: { item: String(item) }, reason: 'bad' },
    ...fields,
  })
  function report(failed: CheckFinding[], undecided: CheckFinding[] = []) {
    const result = { failed, notes: [], undecided, unknownByTest: [] } as unknown as CheckResult
    const { conditions, isPartial } = buildTestReport(
      'ntp',
      'Test',
      result,
      snapshot,
      new FindingLocator(snapshot),
    ).report
    const lost = conditions.filter(({ message }) => message.startsWith('lost coverage')).length
    return { failures: conditions.length - lost, lost, isPartial }
  }

  it('loses coverage past MAX_CONDITIONS_PER_TEST failures that have no time', () => {
    const [at, past] = listSides('MAX_CONDITIONS_PER_TEST')
    expect(report(listNumbers(at).map((n) => toFinding(n)))).toMatchObject({ failures: at, lost: 0 })
    expect(report(listNumbers(past).map((n) => toFinding(n)))).toMatchObject({ failures: at, lost: 1 })
  })

  it('loses coverage past MAX_UNDECIDED_ITEMS', () => {
    const [at, past] = listSides('MAX_UNDECIDED_ITEMS')
    expect(report([], Array(at).fill(toFinding(1)))).toMatchObject({ isPartial: false, lost: 0 })
    expect(report([], Array(past).fill(toFinding(1)))).toMatchObject({ isPartial: true, lost: 1 })
  })

  it.each([...listSides('MAX_SUBJECT_CHARS'), ...listSides('MAX_MESSAGE_CHARS')])(
    'keeps two failures apart that differ in character %i',
    (length) => {
      expect(report(['a', 'b'].map((end) => toFinding(end.padStart(length, 'x')))).failures).toBe(2)
    },
  )

  it.each(listSides('MAX_REMOTE_NODES'))('has a condition for a failure with %i remote VTEPs', (count) => {
    const remoteVteps = listNumbers(count).map((n) => `10.0.0.${n}`)
    expect(report([toFinding(1, { remoteVteps })])).toMatchObject({ failures: 1, lost: 0 })
  })
})

describe('the journal of paths has a gap', () => {
  function findGap(changes: (readonly [key: string, taken: number])[]) {
    const journal = new PathJournal(snapshot, new Set(['route']))
    for (const [key, taken] of changes)
      journal.add({ hostname: 'leaf01', table: 'route', key, row: undefined, changed: taken, taken })
    return journal.summarize(NOW).gap?.reason
  }

  it('past MAX_CHANGES', () => {
    const gaps = listSides('MAX_CHANGES').map((count) => findGap(listNumbers(count).map((n) => [`${n}`, n])))
    expect(gaps).toEqual([undefined, 'too-many-changes'])
  })

  it('past MAX_REPLAYED_STATES', () => {
    const gaps = listSides('MAX_REPLAYED_STATES').map((count) =>
      findGap(listNumbers(count + 1).map((n) => ['key', (n + 1) * MIN_OUTAGE_MS])),
    )
    expect(gaps).toEqual([undefined, 'too-many-changes'])
  })
})

it('the change feed reports a backlog of MAX_BACKLOG_CHARS as missed, so that the tables are read again', async () => {
  const isContinuous = async (length: number) => {
    const pages = [{ entries: [{ text: { length } }] }, { entries: [], isLastPage: true }]
    const fakeLog = vi
      .spyOn(LogFollower, 'start')
      .mockResolvedValue({ read: async () => pages.shift() } as never)
    onTestFinished(() => fakeLog.mockRestore())
    const feed = createChangeFeed(async () => ({}) as never)
    await feed(() => {})
    return feed(() => {})
  }
  const limit = readLimit('MAX_BACKLOG_CHARS')
  expect([await isContinuous(limit - 1), await isContinuous(limit)]).toEqual([true, false])
})

describe('the schedule', () => {
  function createSchedule(...costs: number[]): TestSchedule {
    const schedule = new TestSchedule()
    schedule.setTests(new Map([['test', 'paths']]), 0)
    schedule.findNext('quick', 0)
    for (const costMs of costs)
      schedule.recordRun('test', { costMs, inputs: new Set(), refreshMs: 0, settleMs: undefined }, 0)
    return schedule
  }

  it('runs a test of MAX_EXPLAINED_TEST_MS like any other, but does not search for its cause', () => {
    const limit = readLimit('MAX_EXPLAINED_TEST_MS')
    const schedules = [createSchedule(limit - 1), createSchedule(limit)]
    expect(schedules.map((one) => [one.findNext('quick', 0), one.mayExplain('test')])).toEqual([
      ['test', true],
      ['test', false],
    ])
  })

  it('only delays a test that has used up MAX_SAVED_MS', () => {
    expect(MAX_SAVED_MS.incremental).toBe(10_000)
    expect(createSchedule(0, MAX_SAVED_MS.incremental - 1).findNext('quick', 0)).toBe('test')
    const spent = createSchedule(0, MAX_SAVED_MS.incremental)
    expect([spent.findNext('quick', 0), spent.findNext('quick', 1)]).toEqual([undefined, 'test'])
  })
})
