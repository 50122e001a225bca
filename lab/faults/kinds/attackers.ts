import { type AttackName, attackNames, isOfUser } from '../../attack/kinds/index.ts'
import { type Fault, struck } from './fault.ts'

/** Those that write what the store takes: the log would have changes of hosts that are no agents here. */
const WRITES: ReadonlySet<AttackName> = new Set([
  'unread',
  'empty-the-log',
  'fill-the-store',
  'made-up-hosts',
  'vanishing',
])

/** A stranger on the network of the servers attacks one of them, while other faults hold. */
const attack = (name: AttackName): Fault => ({
  kind: `attack ${name}`,
  weight: 1,
  hold: [3000, 15_000],
  async begin(field, random) {
    const { server, called } = await field.victim(random)
    const others = field.members.filter((ip) => ip !== server.address)
    const attacker = field.attack(name, [server.address, ...others])
    return struck(`on ${called}`, () => attacker.stop())
  },
})

export const attackFaults: readonly Fault[] = attackNames
  .filter((name) => !WRITES.has(name) && !isOfUser(name))
  .map(attack)
