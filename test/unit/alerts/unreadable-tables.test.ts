import { expect, test } from 'vitest'
import { monitoringCoverageCheck } from '../../../src/checks/monitoring-coverage.ts'
import { Scenario } from '../../support/notifier/scenario.ts'

const REASON = 'it vanished during the poll'

test.each([
  ['device', 'bgp', 32, 20],
  ['device', 'ospf', 32, 20],
  ['device', 'route', 65, 60],
  ['agent', 'lldp', 32, 20],
])(
  'the %s may fail to read %s for %i s, but not for %i s more',
  async (kind, table, briefSeconds, moreSeconds) => {
    const scenario = await Scenario.start()
    scenario.furtherChecks = [monitoringCoverageCheck]
    if (kind === 'device') scenario.pollDelaysMs.set('leaf01', 0)
    await scenario.failOver().run(5)
    const fail = () =>
      scenario.setAgentInfo('leaf01', { unreadable: { [table]: { since: scenario.now, why: REASON } } })
    await fail().run(briefSeconds)
    await scenario.setAgentInfo('leaf01', {}).run(20)
    expect(scenario.pages).toEqual([])
    await fail().run(briefSeconds + moreSeconds)
    expect(scenario.pages).toEqual([`WARNING leaf01 ${table}: cannot be read: ${REASON}`])
  },
)
