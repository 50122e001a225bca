import { type AttackName, attackNames, isLocalUserAttack } from '../../attack/kinds/index.ts'
import { activeFault, type Fault } from './fault.ts'

/** Those that write what the store takes: the log would have changes of hosts that are no agents here. */
const WRITING_ATTACKS: ReadonlySet<AttackName> = new Set([
  'unread',
  'empty-the-log',
  'fill-the-store',
  'made-up-hosts',
  'vanishing',
])

/** A stranger on the network of the servers attacks one of them, while other faults hold. */
const createAttackFault = (name: AttackName): Fault => ({
  kind: `attack ${name}`,
  weight: 1,
  hold: [3000, 15_000],
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    const others = testbed.members.filter((ip) => ip !== server.address)
    const attacker = testbed.attack(name, [server.address, ...others])
    return activeFault(`on ${label}`, () => attacker.stop())
  },
})

export const attackFaults: readonly Fault[] = attackNames
  .filter((name) => !WRITING_ATTACKS.has(name) && !isLocalUserAttack(name))
  .map(createAttackFault)
