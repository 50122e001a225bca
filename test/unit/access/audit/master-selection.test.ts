import { expect, it } from 'vitest'
import { findAuditMaster } from '../../../../src/app/cts-auth/audit.ts'
import { A, asMaster, member } from '../../../support/server/model/reports.ts'

it('holds entries back from a standalone store that joining a cluster may replace', () => {
  const { desired: _, ...standalone } = member(A, { redis: asMaster() })
  const observed = { mine: standalone, peers: new Map() } as never
  expect(findAuditMaster(observed, false)).toBe(standalone)
  expect(findAuditMaster(observed, true)).toBeUndefined()
})
