import { RowDiffer } from '../../src/agent/diff/differ.ts'
import type { DeviceSession, PollResult } from '../../src/collect/driver.ts'

/** Polls both scopes. Throws if a row would never reach the store, because the diff stage rejects it. */
export async function pollOnce(session: DeviceSession): Promise<[state: PollResult, tables: PollResult]> {
  const { signal } = new AbortController()
  const state = await session.poll('state', signal)
  const rest = await session.poll('tables', signal)
  const differ = new RowDiffer()
  for (const [table, reading] of [...state.tables, ...rest.tables]) {
    if (reading.state !== 'read') continue
    const snapshot = differ.beginSnapshot(table)
    snapshot.add(reading.rows)
    snapshot.full()
    const [reason] = differ.listRejected(table.name)
    if (reason !== undefined) throw new Error(`${table.name}: ${reason}`)
  }
  return [state, rest]
}
