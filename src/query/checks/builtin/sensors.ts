import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { sensorsTable as table } from '../../../tables/host/sensors.ts'
import { type CheckDefinition, type CheckTest, evaluateRows } from '../engine/types.ts'

/** @param type a sensor type of `show sensors` */
function createSensorTest(name: string, type: string): CheckTest {
  return {
    name,
    needs: [table],
    createEvaluator: (snapshot) => (hostname) => {
      const rows = (snapshot.rows(table, hostname) ?? []).filter(({ row }) => row.type === type)
      return evaluateRows(rows, ({ row }) => {
        if (row.state === 'ok') return undefined
        const verdict = row.state === 'absent' ? 'unknown' : 'failed'
        const message = row.message === null ? '' : `: ${row.message}`
        return { verdict, about: { sensor: String(row.name) }, reason: `${row.state}${message}` }
      })
    },
  }
}

export const sensorsCheck: CheckDefinition = {
  line: checkSpecs.sensors,
  reads: [table],
  columns: [['Sensor', 'sensor']],
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['Checked Sensors', 'checkedSensorCount', 'things'],
    ['Failed Sensors', 'failedSensorCount', 'failedThings'],
  ],
  hasDisjointTests: true,
  tests: [
    createSensorTest('PSU Sensors', 'psu'),
    createSensorTest('Fan Sensors', 'fan'),
    createSensorTest('Temperature Sensors', 'temp'),
  ],
}
