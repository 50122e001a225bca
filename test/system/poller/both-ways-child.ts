/**
 * Runs inside a node. For each line of stdin, prints a JSON line with the latest rows of the agent's
 * collector and, if the line is `both`, with those of the SNMP driver.
 */

import { createInterface } from 'node:readline'
import { V3_LOGIN } from '../../../lab/snmp/snmpd-config.ts'
import { TableCollector } from '../../../src/agent/collect/collector.ts'
import { errorMessage } from '../../../src/base/platform/log.ts'
import type { TableReading } from '../../../src/collect/driver.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'
import { snmpDriver } from '../../../src/poller/drivers.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { createRowSink, recordingLog } from '../../support/agent/helpers.ts'

const names = process.argv.slice(2)
const agent: Record<string, Row[]> = {}
const collector = new TableCollector({
  tables: linuxTables.filter(({ name }) => names.includes(name)),
  sink: createRowSink({
    onRows: ({ name }, rows) => {
      agent[name] = [...rows]
    },
    beginSnapshot: ({ name }) => {
      const rows: Row[] = []
      return {
        add: (more) => void rows.push(...more),
        end: () => void Object.assign(agent, { [name]: rows }),
      }
    },
  }),
  log: recordingLog(),
})
collector.start()
for await (const line of createInterface(process.stdin)) {
  collector.readAll()
  const session = snmpDriver.open({ driver: 'snmp', address: '127.0.0.1' }, V3_LOGIN)
  const snmp: Record<string, TableReading> = {}
  let error: string | undefined
  try {
    for (const scope of line === 'both' ? (['state', 'tables'] as const) : [])
      for (const [{ name }, reading] of (await session.poll(scope, new AbortController().signal)).tables)
        snmp[name] = reading
  } catch (thrown) {
    error = errorMessage(thrown)
  }
  session.close()
  console.log(JSON.stringify({ agent, snmp, error }))
}
await collector.stop()
