import { expect, test } from 'vitest'
import { listRequiredCopies } from '../../../../../src/cluster/control/decide/required-copies.ts'
import { A, asMaster, B, C, healthy, sentinel } from '../../../../support/server/model/reports.ts'

const down = { sentinel: sentinel(A, { masterDown: true }) }

test.each<[string, Parameters<typeof healthy>[1], string[]]>([
  ['all are healthy', {}, []],
  ['one Sentinel cannot reach the master', { [C]: down }, []],
  ['two Sentinels cannot', { [B]: down, [C]: down }, [B, C]],
  ['a Sentinel is replacing the master', { [B]: { sentinel: sentinel(A, { failover: true }) } }, [B, C]],
  ['a replica has been promoted', { [C]: { redis: asMaster() } }, [B, C]],
  ['a Sentinel names a successor', { [B]: { sentinel: sentinel(C, { epoch: 2 }) } }, [B, C]],
  ['a Sentinel still names the predecessor', { [B]: { sentinel: sentinel(C, { epoch: 0 }) } }, []],
  [
    'a Sentinel is finishing the promotion',
    { [B]: { sentinel: sentinel(C, { epoch: 2, failover: true }) } },
    [],
  ],
  ['the predecessor has returned', { [C]: { redis: asMaster({ epoch: 0 }) } }, []],
])('when %s', (_, changed, required) => {
  const reports = healthy(A, changed)(A)
  expect(listRequiredCopies(reports[0], new Map(reports.map((report) => [report.ip, report])))).toEqual(
    required,
  )
})
