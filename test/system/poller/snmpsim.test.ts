import { chmodSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { startSnmpsim } from '../../../lab/snmp/snmpsim.ts'
import { snmpDriver } from '../../../src/poller/drivers.ts'
import { linkTable } from '../../../src/tables/link/link.ts'

const RECORDS = `1.3.6.1.2.1.1.1.0|4|A small switch
1.3.6.1.2.1.1.2.0|6|1.3.6.1.4.1.32473.1
1.3.6.1.2.1.1.3.0|67|4200
1.3.6.1.2.1.1.5.0|4|access1
1.3.6.1.2.1.2.2.1.2.1|4|Port 1
1.3.6.1.2.1.2.2.1.2.1000001|4|Port 2
1.3.6.1.2.1.2.2.1.3.1|2|6
1.3.6.1.2.1.2.2.1.3.1000001|2|6
1.3.6.1.2.1.2.2.1.4.1|2|9000
1.3.6.1.2.1.2.2.1.4.1000001|2|1500
1.3.6.1.2.1.2.2.1.6.1|4x|02000000ff01
1.3.6.1.2.1.2.2.1.7.1|2|1
1.3.6.1.2.1.2.2.1.7.1000001|2|1
1.3.6.1.2.1.2.2.1.8.1|2|1
1.3.6.1.2.1.2.2.1.8.1000001|2|2
1.3.6.1.2.1.31.1.1.1.1.1|4|p1
1.3.6.1.2.1.31.1.1.1.1.1000001|4|p2
1.3.6.1.2.1.31.1.1.1.6.1|70|18446744073709549568
1.3.6.1.2.1.31.1.1.1.10.1|70|5000000000
1.3.6.1.2.1.31.1.1.1.15.1|66|100000
`

it('polls a device that snmpsim replays', async () => {
  // snmpsim runs as nobody.
  chmodSync(tmpdir(), 0o711)
  const { port, stop } = await startSnmpsim({ access: RECORDS })
  onTestFinished(stop)
  const endpoint = { driver: 'snmp', address: '127.0.0.1', port } as const
  const session = snmpDriver.open(endpoint, { type: 'snmp-v2c', community: 'access' })
  onTestFinished(() => session.close())
  const { signal } = new AbortController()
  const state = await session.poll('state', signal)
  expect(state).toMatchObject({ systemName: 'access1', uptimeMs: 42_000 })
  expect(state.tables.get(linkTable)).toMatchObject({
    rows: [
      { interface: 'p1', state: 'up', mtu: 9000 },
      { interface: 'p2', state: 'down', mtu: 1500 },
    ],
  })
  expect(state.counters?.get('p1')).toMatchObject({ rx_bytes: 2 ** 64 - 2048, tx_bytes: 5e9 })
  const readings = [...state.tables, ...(await session.poll('tables', signal)).tables]
  expect(readings.filter(([, reading]) => reading.state === 'unreadable')).toEqual([])
})
