import { join } from 'node:path'
import type * as Tables from '../../src/tables/index.ts'
import type * as SyntheticAgents from '../cluster/synthetic-agent.ts'
import type { NetworkRows } from './network.ts'

export interface RunningAgents {
  /** Makes each agent report its rows again, after a change. */
  collect(): void
  stop(): Promise<void>
}

/**
 * Starts a real agent for each host of a fake network.
 * @param checkout the source tree whose agent runs
 * @param folder has the root directory of each agent
 */
export async function startAgents(
  checkout: string,
  folder: string,
  server: string,
  network: NetworkRows,
): Promise<RunningAgents> {
  const { createLabAgent }: typeof SyntheticAgents = await import(
    join(checkout, 'lab/cluster/synthetic-agent.ts')
  )
  const { tables }: typeof Tables = await import(join(checkout, 'src/tables/index.ts'))
  const collectors: (() => void)[] = []
  const agents = Object.entries(network).map(([host, rowsByTable]) =>
    createLabAgent({
      host,
      root: join(folder, host),
      servers: [server],
      heartbeatMs: 5000,
      observer: {},
      createSource: ({ onRows }) => {
        const readAll = (): void => {
          for (const table of tables) {
            const rows = (rowsByTable[table.name] ?? []).map((row) =>
              Object.fromEntries(table.fields.map((field) => [field, row[field] ?? null])),
            )
            onRows(table, rows)
          }
        }
        collectors.push(readAll)
        return { start: readAll, readAll, stop: async () => {} }
      },
    }),
  )
  for (const agent of agents) agent.start()
  return {
    collect: () => {
      for (const collect of collectors) collect()
    },
    stop: async () => void (await Promise.all(agents.map((agent) => agent.stop()))),
  }
}
