import { expect, it } from 'vitest'
import { findAuditMaster, writeAuditEntries } from '../../../../src/app/cts-auth/audit.ts'
import { PROTOCOL_VERSIONS } from '../../../../src/base/protocol/version.ts'
import { A, asMaster, member } from '../../../support/server/model/reports.ts'

it('holds entries back from a master of an older release', async () => {
  const master = member(A, { redis: asMaster(), protocol: PROTOCOL_VERSIONS.replicaElection })
  await expect(writeAuditEntries({} as never, master, [])).rejects.toThrow('runs an older release')
})

it('holds entries back from a standalone store that joining a cluster may replace', () => {
  const { desired: _, ...standalone } = member(A, { redis: asMaster() })
  const observed = { mine: standalone, peers: new Map() } as never
  expect(findAuditMaster(observed, false)).toBe(standalone)
  expect(findAuditMaster(observed, true)).toBeUndefined()
})
