import { expect, test } from 'vitest'
import { collectMemberReports } from '../../../../src/cluster/control/decide/cluster-facts.ts'
import { decideStaleSentinelRestart } from '../../../../src/cluster/control/decide/sentinel-restarts.ts'
import { ConditionTimers } from '../../../../src/cluster/control/observe/condition-timers.ts'
import { A, B, D, healthy, ORDER, sentinel } from '../../../support/server/model/reports.ts'

/** Returns the seconds at which B restarts its Sentinel, if a non-member announces itself at those times. */
function listRestarts(seconds: number, isAnnounced: (second: number) => boolean): number[] {
  let second = 0
  const timers = new ConditionTimers(() => second * 1000)
  const restarts: number[] = []
  for (; second < seconds; second += 10) {
    const knows = isAnnounced(second) ? [...ORDER, D] : ORDER
    const [mine, ...others] = healthy(A, { [B]: { sentinel: sentinel(A, { knows }) } })(B)
    const view = timers.buildView(B, mine, new Map(others.map((report) => [report.ip, { report }])))
    const decision = decideStaleSentinelRestart(view, collectMemberReports(view), ORDER, A)
    if (!decision) continue
    timers.recordAction(decision.action, mine)
    restarts.push(second)
  }
  return restarts
}

test('restarts that do not help become rarer, down to one an hour', () => {
  expect(listRestarts(10_000, () => true)).toEqual([0, 30, 150, 630, 2550, 6150, 9750])
})

test('the pause starts over once a restart has helped', () => {
  expect(listRestarts(340, (second) => second <= 150 || second >= 300)).toEqual([0, 30, 150, 300, 330])
})
