import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../faults/random.ts'
import type { FabricNetwork } from '../network.ts'
import { listLoadedCables } from './plan.ts'

/** The load offers about 4 Mbit/s to an uplink, and 6 to a server. */
const QUEUE = 'tbf rate 2500kbit burst 8kb limit 48kb'
const SATURATED_PORT_COUNT = 2
/** From a brief burst to a state that lasts longer than netq takes to page. */
const MIN_EPISODE_MS = 20_000
const MAX_EPISODE_MS = 180_000

/** Limits the rate of changing ports to less than their load. Returns the drops of their queues. */
export async function saturatePorts(
  fabric: FabricNetwork,
  random: Random,
  durationMs: number,
): Promise<number> {
  const { topology } = fabric
  // A server's own queue holds its TCP back, and hardly overflows.
  const ports = listLoadedCables(topology)
    .flatMap((cable) => topology.cables[cable]!)
    .filter(({ port }) => port.startsWith('swp'))
  const endsAt = performance.now() + durationMs
  let dropped = 0
  while (performance.now() < endsAt) {
    const chosen = random.shuffle(ports).slice(0, SATURATED_PORT_COUNT)
    for (const { node, port } of chosen)
      await fabric.getNode(node).script(`tc qdisc add dev ${port} root ${QUEUE}`)
    const remainingMs = Math.max(0, endsAt - performance.now())
    await delay(Math.min(random.between(MIN_EPISODE_MS, MAX_EPISODE_MS), remainingMs))
    for (const { node, port } of chosen) {
      const output = await fabric
        .getNode(node)
        .script(`tc -s qdisc show dev ${port} && tc qdisc del dev ${port} root`)
      dropped += Number(/dropped (\d+)/.exec(output)![1])
    }
  }
  return dropped
}

/** Counts how often the servers have closed a TCP receive window, as a slow receiver does. */
export async function countZeroWindows(fabric: FabricNetwork): Promise<number> {
  let count = 0
  for (const node of fabric.nodes.filter(({ name }) => name.startsWith('server'))) {
    const output = await node.script('nstat --ignore --noupdate --zeros TcpExtTCPToZeroWindowAdv')
    count += Number(/WindowAdv +(\d+)/.exec(output)![1])
  }
  return count
}
