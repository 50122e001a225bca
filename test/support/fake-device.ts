import type { DeviceSession, PollScope, TableReading } from '../../src/collect/driver.ts'
import type { Row, Table } from '../../src/tables/core/table.ts'
import { routeTable } from '../../src/tables/l3/route.ts'
import { linkTable } from '../../src/tables/link/link.ts'

const fillRow = (table: Table, values: Row): Row =>
  Object.fromEntries(table.fields.map((field) => [field, values[field] ?? null]))

/** A fake device behind a fake driver, with links in the `state` scope and routes in the `tables` scope. */
export class FakeDevice {
  links: Record<string, string> = { 'Ethernet1/1': 'up' }
  routes: TableReading = {
    state: 'read',
    rows: [fillRow(routeTable, { prefix: '10.0.0.0/24', vrf: 'default' })],
  }
  /** Runs before each poll, which it may delay or fail. */
  intercept: (scope: PollScope) => Promise<void> | void = () => {}
  readonly polls: { scope: PollScope; at: number }[] = []
  openSessions = 0

  open(): DeviceSession {
    this.openSessions++
    return {
      poll: async (scope) => {
        this.polls.push({ scope, at: performance.now() })
        await this.intercept(scope)
        if (scope === 'tables') return { tables: new Map([[routeTable, this.routes]]) }
        const rows = Object.entries(this.links).map(([name, state]) =>
          fillRow(linkTable, { interface: name, state, adminState: 'up', type: 'swp' }),
        )
        const counters = new Map([['Ethernet1/1', { rx_bytes: 2n ** 63n, tx_bytes: 0, rx_errs: -1 }]])
        return {
          systemName: 'Fake.example.net',
          tables: new Map([[linkTable, { state: 'read', rows }]]),
          counters,
        }
      },
      close: () => void this.openSessions--,
    }
  }
}
