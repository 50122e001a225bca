import { type AttackName, attackNames, isLocalUserAttack } from '../../attack/kinds/index.ts'
import { activeFault, type Fault } from './fault.ts'

/** Excluded: the store accepts their writes, so the log would have entries of unknown hosts. */
const WRITING_ATTACKS: ReadonlySet<AttackName> = new Set([
  'unread',
  'empty-the-log',
  'fill-the-store',
  'made-up-hosts',
  'vanishing',
])

/** An unauthenticated host attacks one server while other faults are active. */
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
