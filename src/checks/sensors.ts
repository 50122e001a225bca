import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row } from '../tables/core/table.ts'
import { sensorsTable as table, UNMAPPED_STATE_MESSAGE } from '../tables/host/sensors.ts'
import { createRowTest, UNDECIDED } from './engine/row-tests.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from './engine/types.ts'

const toSubject = ({ name }: Row) => ({ sensor: String(name) })

const createSensorTest = (name: string, ...types: string[]) =>
  createRowTest(
    name,
    { table, toSubject, fields: ['state'], where: (row) => types.includes(String(row.type)) },
    ({ state, message }, snapshot, hostname) => {
      if (state === 'ok') return undefined
      if (String(message).startsWith(UNMAPPED_STATE_MESSAGE))
        return { unknown: String(message), isAdvisory: true }
      // A chassis lists its empty slots too.
      if (state === 'absent' && snapshot.isPolled(hostname)) return UNDECIDED
      const reason = `${state}${message === null ? '' : `: ${message}`}`
      return state === 'absent' ? { unknown: reason } : reason
    },
  )

export const sensorsCheck: CheckDefinition = {
  line: checkSpecs.sensors,
  reads: [table],
  columns: { sensor: 'Sensor' },
  summary: [
    ...NODE_SUMMARY_COUNTERS,
    ['Checked Sensors', 'checkedSensorCount', 'checkedItems'],
    ['Failed Sensors', 'failedSensorCount', 'failedItems'],
  ],
  hasDisjointTests: true,
  tests: [
    // A test of their own would be unknown on every node without regulators.
    createSensorTest('PSU Sensors', 'psu', 'regulator'),
    createSensorTest('Fan Sensors', 'fan'),
    createSensorTest('Temperature Sensors', 'temp'),
  ],
}
