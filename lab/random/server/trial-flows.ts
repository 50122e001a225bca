/** Lets netq watch the TCP connections of a trial. */

import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { socketTable } from '../../../src/tables/host/socket.ts'
import { PROBE_PORT, type Probe, parseProbe, type Trial } from '../recording.ts'
import { listEndpointProbes, listEnds } from '../score/packets.ts'
import type { SimulatedServer } from './simulated-server.ts'

/**
 * Groups the connections that work by their client, or under undefined if that has no agent. A host that
 * leaves has none, because its departure is harmless only if nothing depends on it.
 */
function groupByClient({ facts, healthy, steps }: Trial): Map<string | undefined, Probe[]> {
  const leaving = steps.flatMap(({ change }) => (change.family === 'departure' ? change.node : []))
  const hasLeavingEnd = (probe: Probe) => listEnds(facts, probe).some((node) => leaving.includes(node ?? ''))
  const working = listEndpointProbes(facts).filter(
    (probe) =>
      parseProbe(probe).kind === 'tcp' && !healthy.unanswered.includes(probe) && !hasLeavingEnd(probe),
  )
  return Map.groupBy(working, (probe) => {
    const [client] = listEnds(facts, probe)
    return facts.nodes.find(({ name, hasAgent }) => hasAgent && name === client)?.name
  })
}

/** Sends fake socket summaries, as if each agent kept making its connections. Returns those. */
export async function reportFakeSockets(server: SimulatedServer, trial: Trial): Promise<Probe[]> {
  const clients = [...groupByClient(trial)].filter(([name]) => name !== undefined)
  const toLine = (probe: Probe) => {
    const { from: address, to: peer } = parseProbe(probe)
    const row = { kind: 'connect', address, peer, port: PROBE_PORT }
    return batchLineEncoders.put(socketTable.name, formatRowKey(socketTable, row), JSON.stringify(row))
  }
  await server.receive(Object.fromEntries(clients.map(([name, some]) => [name, { lines: some.map(toLine) }])))
  return clients.flatMap(([, some]) => some)
}

/** Declares the other connections, except those that netq says it cannot verify. Returns the declared. */
export async function declareFlows(server: SimulatedServer, trial: Trial): Promise<Probe[]> {
  server.intent = (groupByClient(trial).get(undefined) ?? []).map((probe) => {
    const { from, to } = parseProbe(probe)
    return {
      name: probe,
      kind: 'reach',
      sources: [from],
      targets: [to],
      protocol: 'tcp',
      ports: [`${PROBE_PORT}`],
    }
  })
  const { flows } = await server.ask<{ flows: { name: string; state: string }[] }>('show', 'flows')
  const unknown = flows.flatMap(({ name, state }) => (state === 'unknown' ? name : []))
  server.intent = server.intent.filter(({ name }) => !unknown.includes(name))
  return server.intent.map(({ name }) => name)
}
