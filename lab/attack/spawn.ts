import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { endChild } from '../util/child.ts'
import type { AttackName } from './kinds/index.ts'
import type { AttackTarget } from './kinds/sockets.ts'

/** What an attacker says of itself at its end. */
export interface ConnectionCounts {
  readonly opened: number
  readonly ended: number
}

export interface Attacker {
  /** Resolves when it has ended by itself. Rejects if it could not do what it is for. */
  readonly finished: Promise<ConnectionCounts>
  /** Ends it now. */
  stop(): Promise<void>
}

/**
 * Starts an attack as a process of its own, which ends by itself after the target's time.
 * @param programs the folder of the bundled programs
 * @param inside what enters its network namespace and becomes the command behind it
 */
export function startAttack(
  programs: string,
  name: AttackName,
  target: AttackTarget,
  inside: readonly string[] = [],
): Attacker {
  const program = join(programs, 'attacker.js')
  const [command = '', ...argv] = [...inside, process.execPath, program, name, JSON.stringify(target)]
  const child = spawn(command, argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
  let counts: ConnectionCounts | undefined
  child.once('message', (message) => {
    counts = message as ConnectionCounts
  })
  const finished = once(child, 'exit').then(([status]) => {
    if (counts === undefined) throw new Error(`the attacker ${name} ended with ${status}`)
    return counts
  })
  // Who stops it does not wait for it.
  finished.catch(() => {})
  return { finished, stop: () => endChild(child) }
}
