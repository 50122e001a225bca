/**
 * The rogue host, as a process of its own: `attacker-main.ts <attack> <target as JSON>`. It ends when the time is
 * over, or with who has started it, and says how many connections it has opened and lost.
 */
import { type AttackName, attacks } from './kinds/index.ts'
import { AttackSockets, type AttackTarget } from './kinds/sockets.ts'

const [, , name, text = '{}'] = process.argv
const target = JSON.parse(text) as AttackTarget
const sockets = new AttackSockets(target)
process.on('disconnect', () => process.exit())
await attacks[name as AttackName](sockets, target)
const { opened, ended } = sockets
process.send?.({ opened, ended })
sockets.close()
process.disconnect?.()
