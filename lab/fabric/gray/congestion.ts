import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../faults/random.ts'
import { serverAddress } from '../evpn.ts'
import type { FabricNetwork } from '../network.ts'
import type { Node, Topology } from '../topology.ts'
import { FAST_PORT } from './load-ports.ts'
import { listLoadedCables } from './plan.ts'

/**
 * Twice the steady load, which the transfers fill up. A rate below that load drops a tenth of the packets
 * and the BGP sessions, which is a fault (docs/guides/reachability.md#queue-drops).
 */
const QUEUE = 'tbf rate 12mbit burst 16kb limit 128kb'
/** BBR overruns this queue by a tenth, which is a warning. Every kernel allows Reno in a namespace. */
const USE_RENO = 'echo reno >/proc/sys/net/ipv4/tcp_congestion_control\n'
const TRANSFER_COUNT = 4
/** From a brief burst to a state that lasts longer than netq takes to page. */
const MIN_EPISODE_MS = 20_000
const MAX_EPISODE_MS = 180_000
const DRAIN_MS = 3000

type Port = Topology['cables'][number][number]

/** Saturates changing ports with bulk transfers between two servers. Returns the drops of their queues. */
export async function saturatePorts(
  fabric: FabricNetwork,
  random: Random,
  durationMs: number,
): Promise<number> {
  const endsAt = performance.now() + durationMs
  let dropped = 0
  while (performance.now() < endsAt) {
    const { source, target, ports } = planEpisode(fabric.topology, random)
    for (const { node, port } of ports)
      await fabric.getNode(node).script(`tc qdisc add dev ${port} root ${QUEUE}`)
    const episodeMs = Math.min(random.between(MIN_EPISODE_MS, MAX_EPISODE_MS), endsAt - performance.now())
    const seconds = Math.max(1, Math.ceil(episodeMs / 1000))
    const transfer = `timeout ${seconds} bash -c 'exec cat /dev/zero >/dev/tcp/${serverAddress(target)}/${FAST_PORT}' </dev/null >/dev/null 2>&1 &\n`
    await fabric.getNode(source.name).script(USE_RENO + transfer.repeat(TRANSFER_COUNT))
    // The queues also limit what the transfers had left in their sockets.
    await delay(seconds * 1000 + DRAIN_MS)
    for (const { node, port } of ports) {
      const output = await fabric
        .getNode(node)
        .script(`tc -s qdisc show dev ${port} && tc qdisc del dev ${port} root`)
      dropped += Number(/dropped (\d+)/.exec(output)![1])
    }
  }
  return dropped
}

/** The bottleneck is either the target's switch port, or all uplinks of the source's leaf. */
function planEpisode(topology: Topology, random: Random): { source: Node; target: Node; ports: Port[] } {
  const cables = listLoadedCables(topology).map((cable) => topology.cables[cable]!)
  const findSwitchPort = ({ name }: Node): Port => cables.find(([lower]) => lower.node === name)![1]
  const servers = topology.nodes.filter(({ role }) => role === 'server')
  const source = random.pick(servers)
  const leaf = findSwitchPort(source).node
  const target = random.pick(servers.filter((server) => findSwitchPort(server).node !== leaf))
  const uplinks = cables.map(([lower]) => lower).filter(({ node }) => node === leaf)
  return { source, target, ports: random.pick([uplinks, [findSwitchPort(target)]]) }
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
