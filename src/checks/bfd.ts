import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row } from '../tables/core/table.ts'
import { servicesTable } from '../tables/host/services.ts'
import { bfdTable as table } from '../tables/routing/bfd.ts'
import { requireDaemons } from './engine/crashed-daemons.ts'
import { createRowTest } from './engine/row-tests.ts'
import { type CheckDefinition, SESSION_SUMMARY_COUNTERS } from './engine/types.ts'

const toSubject = (row: Row) => ({
  vrf: `${row.vrf}`,
  peer: `${row.peer}`,
  interface: `${row.interface ?? '-'}`,
})

const stateTest = createRowTest('Session State', { table, toSubject }, ({ state, diagnostic }) =>
  state === 'up' ? undefined : `${state}${diagnostic ? `: ${diagnostic}` : ''}`,
)

export const bfdCheck: CheckDefinition = {
  line: checkSpecs.bfd,
  reads: [table, servicesTable],
  columns: { vrf: 'VRF', peer: 'Peer', interface: 'Interface' },
  inventory: { table, toSubject, noun: 'session' },
  summary: SESSION_SUMMARY_COUNTERS,
  tests: [requireDaemons(['bfdd'], stateTest)],
}
