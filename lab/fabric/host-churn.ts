import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../faults/random.ts'
import type { FabricNetwork } from './network.ts'

const HOST_COUNT = 8
/** On average a host then keeps its state for longer than netq needs to learn it. */
const CHANGE_INTERVAL_MS = 25_000
/** A host that is on keeps its neighbor entries with these. */
const PING_INTERVAL_S = 20
/** The last octet of the first host. No other node or change has these. */
const FIRST_OCTET = 130

/**
 * Each leaf has a port for the host, and a namespace behind it. The host is on in at most one of them. The
 * hosts are VMs: a veth with the name of a switch port would count as a cable, whose loss is a warning.
 */
const toScripts = (n: number) => {
  const port = `vnet${n}`
  const inside = `ip netns exec host${n}`
  const mac = `02:77:00:00:00:0${n}`
  return {
    cable: `ip netns add host${n}
      ip link add ${port} master br10 up type veth peer name eth0 address ${mac} netns host${n}
      ${inside} ip address add 172.16.10.${FIRST_OCTET + n}/24 dev eth0
      ${inside} sh -c 'while sleep ${PING_INTERVAL_S}; do ping -c1 -W1 172.16.10.1; done' >/dev/null 2>&1 &`,
    start: `${inside} sh -c 'ip link set eth0 up; ip route replace default via 172.16.10.1; ping -c2 -W1 172.16.10.1 || :'`,
    stop: `${inside} ip link set eth0 down`,
    ageOut: `ip neigh flush to 172.16.10.${FIRST_OCTET + n}; ip link set ${port} type bridge_slave fdb_flush`,
  }
}

/** Starts, stops and moves hosts without an agent, and ages their entries out. Returns how often. */
export async function churnHosts(fabric: FabricNetwork, random: Random, durationMs: number): Promise<number> {
  const leaves = fabric.nodes.filter(({ name }) => name.startsWith('leaf'))
  const hosts = Array.from({ length: HOST_COUNT }, (_, n) => ({
    scripts: toScripts(n),
    leaf: leaves[n % leaves.length],
  }))
  for (const { scripts, leaf } of hosts) {
    for (const node of leaves) await node.script(scripts.cable)
    await leaf!.script(scripts.start)
  }
  let changes = 0
  for (
    const endsAt = performance.now() + durationMs - CHANGE_INTERVAL_MS;
    performance.now() < endsAt;
    changes++
  ) {
    await delay(CHANGE_INTERVAL_MS)
    const host = random.pick(hosts)
    const action = host.leaf ? random.pick(['stop', 'move', 'ageOut'] as const) : 'start'
    await host.leaf?.script(host.scripts[action === 'ageOut' ? action : 'stop'])
    if (action === 'ageOut') continue
    host.leaf = action === 'stop' ? undefined : random.pick(leaves)
    await host.leaf?.script(host.scripts.start)
  }
  return changes
}
