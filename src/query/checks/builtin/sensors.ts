import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { sensorsTable as table } from '../../../tables/host/sensors.ts'
import { type Check, judgeRows, type Test } from '../engine/types.ts'

/** A test of the sensors of one type, as `show sensors` has them. */
function test(name: string, type: string): Test {
  return {
    name,
    needs: [table],
    judge: (evidence) => (hostname) => {
      const rows = (evidence.rows(table, hostname) ?? []).filter(({ row }) => row.type === type)
      return judgeRows(rows, ({ row }) => {
        if (row.state === 'ok') return undefined
        const verdict = row.state === 'absent' ? 'unknown' : 'failed'
        const message = row.message === null ? '' : `: ${row.message}`
        return { verdict, about: { sensor: String(row.name) }, reason: `${row.state}${message}` }
      })
    },
  }
}

export const sensors: Check = {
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
  apart: true,
  tests: [test('PSU Sensors', 'psu'), test('Fan Sensors', 'fan'), test('Temperature Sensors', 'temp')],
}
