/**
 * The attacker process: `attacker.js <attack> <target as JSON>`. It exits when its time is up or its parent
 * is gone, and reports how many connections it opened and lost.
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
