import type { Random } from '../faults/random.ts'
import { until } from '../util/until.ts'
import { type FabricFault, fabricFaults } from './faults.ts'
import type { FabricNetwork } from './network.ts'
import type { LabNode } from './node.ts'
import type { Scenario } from './scenario.ts'

/** Concurrent faults are on different nodes. */
const MAX_CONCURRENT_FAULTS = 3

interface ActiveFault {
  readonly fault: FabricFault
  readonly node: string
  readonly at: string
}

/**
 * Prints a node's configuration, without anything learned from neighbors. The flags in /sys show the admin
 * state, not the carrier.
 */
const DUMP_CONFIG_SCRIPT = `
grep . /sys/class/net/*/flags /sys/class/net/*/mtu
ls -l /sys/class/net/*/master | sed 's/.*class.net.//'
ip -o address show scope global
ip -o route show table all proto boot
[ ! -e /etc/lab/frr.conf ] || vtysh -c 'show running-config'`

/** Allows for a daemon restart. */
const HEAL_TIMEOUT_MS = 30_000

/**
 * Makes a scenario survive repeated link faults. The kernel deletes the nexthop objects of a port that goes
 * down. zebra keeps unused ones for three minutes and assumes that they are still installed when BGP returns,
 * so routes are rejected or lack a next hop permanently (FRRouting issue 14481). Inline next hops, as on many
 * SONiC switches, avoid this.
 */
export const withoutKernelNexthops = (scenario: Scenario): Scenario => ({
  ...scenario,
  configure: (topology, node) => {
    const { ip, frr } = scenario.configure(topology, node)
    return frr ? { ip, frr: { ...frr, text: `${frr.text}!\nno zebra nexthop kernel enable\n` } } : { ip }
  },
})

/**
 * Waits until a node has its original configuration.
 * @param fault names the healed fault in the error
 */
async function expectHealed(fault: string, node: LabNode, before: string): Promise<void> {
  await until(
    `${fault} is healed`,
    async () => {
      const was = before.split('\n')
      const is = (await node.script(DUMP_CONFIG_SCRIPT)).split('\n')
      const gone = was!.filter((line) => !is!.includes(line)).map((line) => `gone: ${line}`)
      const left = is!.filter((line) => !was!.includes(line)).map((line) => `left behind: ${line}`)
      if (gone.length + left.length === 0) return true
      throw new Error(`\n${[...gone, ...left].join('\n')}\n`)
    },
    HEAL_TIMEOUT_MS,
  )
}

/**
 * Injects `count` random faults and heals them all. Rejects if healing does not restore a node's
 * configuration.
 * @param print receives a line per fault, such as `link-down leaf01 swp51`
 */
export async function injectRandomFaults(
  fabric: FabricNetwork,
  random: Random,
  count: number,
  print: (line: string) => void,
): Promise<void> {
  const active: ActiveFault[] = []
  const configurations = new Map(
    await Promise.all(
      fabric.nodes.map(async (node) => [node.name, await node.script(DUMP_CONFIG_SCRIPT)] as const),
    ),
  )
  const heal = async () => {
    const { fault, node: name, at } = active.splice(random.between(0, active.length - 1), 1)[0]!
    const node = fabric.getNode(name)
    await node.script(fault.heal(at))
    await expectHealed(`${fault.name} ${name} ${at}`, node, configurations.get(name)!)
  }
  for (let i = 0; i < count; i++) {
    if (active.length === MAX_CONCURRENT_FAULTS) await heal()
    const possible = fabric.configured
      .filter((self) => !active.some(({ node }) => node === self.node.name))
      .flatMap((self) =>
        fabricFaults.map((fault) => ({ fault, node: self.node.name, places: fault.targets(self) })),
      )
      .filter(({ places }) => places.length > 0)
    const fault = random.pick(fabricFaults.filter((one) => possible.some((other) => other.fault === one)))
    const { node, places } = random.pick(possible.filter((one) => one.fault === fault))
    const at = random.pick(places)
    print(`${fault.name} ${node} ${at}`)
    active.push({ fault, node, at })
    await fabric.getNode(node).script(fault.begin(at))
  }
  while (active.length > 0) await heal()
}
