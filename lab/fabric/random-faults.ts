import type { Random } from '../faults/random.ts'
import { until } from '../util/until.ts'
import { type Fault, faults } from './faults.ts'
import type { FabricNetwork } from './network.ts'
import type { LabNode } from './node.ts'
import type { Scenario } from './scenario.ts'

/** So many faults are there at the same time, each on another node. */
const AT_ONCE = 3

interface Struck {
  readonly fault: Fault
  readonly node: string
  readonly at: string
}

/**
 * Prints how a node is configured: neither its neighbours nor what it learned from them have a say in it.
 * The flags in /sys tell whether a port was set up, not whether its cable leads anywhere.
 */
const CONFIGURATION = `
grep . /sys/class/net/*/flags /sys/class/net/*/mtu
ls -l /sys/class/net/*/master | sed 's/.*class.net.//'
ip -o address show scope global
ip -o route show table all proto boot
[ ! -e /etc/lab/frr.conf ] || vtysh -c 'show running-config'`

/** How long it may take a node to be configured as before, in milliseconds: a daemon may have to start. */
const HEALED_MS = 30_000

/**
 * A scenario that stands many faults. The kernel drops the next-hop objects of a port that goes down; zebra
 * keeps those that no route uses for three minutes, and takes them for installed when BGP comes back: the
 * routes are refused, or lack a way, for ever (FRRouting issue 14481). Here routes have their next hops in
 * them, as on many switches with SONiC.
 */
export const enduring = (scenario: Scenario): Scenario => ({
  ...scenario,
  configure: (topology, node) => {
    const { ip, frr } = scenario.configure(topology, node)
    return frr ? { ip, frr: { ...frr, text: `${frr.text}!\nno zebra nexthop kernel enable\n` } } : { ip }
  },
})

/**
 * Waits until a node is configured as it was.
 * @param fault what was healed, as the error names it
 */
async function expectHealed(fault: string, node: LabNode, before: string): Promise<void> {
  await until(
    `${fault} is healed`,
    async () => {
      const [was, is] = [before, await node.script(CONFIGURATION)].map((text) => text.split('\n'))
      const gone = was!.filter((line) => !is!.includes(line)).map((line) => `gone: ${line}`)
      const left = is!.filter((line) => !was!.includes(line)).map((line) => `left behind: ${line}`)
      if (gone.length + left.length === 0) return true
      throw new Error(`\n${[...gone, ...left].join('\n')}\n`)
    },
    HEALED_MS,
  )
}

/**
 * Has so many faults strike the network, any of them anywhere, and heals them all. Rejects with the first
 * that leaves its node configured in another way than before.
 * @param say is told of each as it begins, e.g. `link-down leaf01 swp51`
 */
export async function disturb(
  fabric: FabricNetwork,
  random: Random,
  count: number,
  say: (line: string) => void,
): Promise<void> {
  const struck: Struck[] = []
  const configurations = new Map(
    await Promise.all(
      fabric.nodes.map(async (node) => [node.name, await node.script(CONFIGURATION)] as const),
    ),
  )
  const heal = async () => {
    const { fault, node: name, at } = struck.splice(random.between(0, struck.length - 1), 1)[0]!
    const node = fabric.named(name)
    await node.script(fault.heal(at))
    await expectHealed(`${fault.name} ${name} ${at}`, node, configurations.get(name)!)
  }
  for (let i = 0; i < count; i++) {
    if (struck.length === AT_ONCE) await heal()
    const possible = fabric.configured
      .filter((self) => !struck.some(({ node }) => node === self.node.name))
      .flatMap((self) => faults.map((fault) => ({ fault, node: self.node.name, places: fault.places(self) })))
      .filter(({ places }) => places.length > 0)
    const fault = random.one(faults.filter((one) => possible.some((other) => other.fault === one)))
    const { node, places } = random.one(possible.filter((one) => one.fault === fault))
    const at = random.one(places)
    say(`${fault.name} ${node} ${at}`)
    struck.push({ fault, node, at })
    await fabric.named(node).script(fault.begin(at))
  }
  while (struck.length > 0) await heal()
}
