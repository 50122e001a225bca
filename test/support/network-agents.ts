import { join } from 'node:path'
import type { LabCluster } from '../../lab/cluster/cluster.ts'
import { createLabAgent } from '../../lab/cluster/synthetic-agent.ts'
import type { Agent } from '../../src/agent/agent.ts'
import { tables } from '../../src/tables/index.ts'
import type { FakeNetwork } from './query/fake-network.ts'

/** Starts a real agent for each node of a fake network. */
export function startNetworkAgents(network: FakeNetwork, { folder, addresses }: LabCluster) {
  const collectors = new Map<string, () => void>()
  const agents = new Map<string, Agent>()
  for (const host of network.agents.keys()) {
    const agent = createLabAgent({
      host,
      root: join(folder, 'agents', host),
      servers: addresses,
      heartbeatMs: 1000,
      observer: {},
      createSource: ({ onRows }) => {
        const readAll = () => {
          for (const table of tables) {
            const hostRows = network.rows(table.name).filter(({ hostname }) => hostname === host)
            const fullRows = hostRows.map(({ row }) =>
              Object.fromEntries(table.fields.map((field) => [field, row[field] ?? null])),
            )
            onRows(table, fullRows)
          }
        }
        collectors.set(host, readAll)
        return { start: readAll, readAll, stop: async () => void collectors.delete(host) }
      },
    })
    agents.set(host, agent)
    agent.start()
  }
  return {
    /** Makes each agent report its node again, after a change of the network. */
    collect(): void {
      for (const collect of collectors.values()) collect()
    },
    /** Stops the agents of these nodes; by default all. */
    async stop(hosts = [...agents.keys()]): Promise<void> {
      await Promise.all(hosts.map((host) => agents.get(host)?.stop()))
      for (const host of hosts) agents.delete(host)
    },
  }
}

export type NetworkAgents = ReturnType<typeof startNetworkAgents>
