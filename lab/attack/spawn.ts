import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { endChild } from '../util/child.ts'
import type { AttackName } from './kinds/index.ts'
import type { AttackTarget } from './kinds/sockets.ts'

/** The attacker's final report. */
export interface ConnectionCounts {
  readonly opened: number
  readonly ended: number
}

export interface Attacker {
  /** Resolves when the attack's time is up. Rejects if the process exits without a report. */
  readonly finished: Promise<ConnectionCounts>
  stop(): Promise<void>
}

/**
 * Starts an attack in a child process, which exits after `target.ms`.
 * @param programs directory of the bundles
 * @param inside command prefix that enters the attacker's network namespace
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
    if (counts === undefined) throw new Error(`the attacker ${name} exited with status ${status}`)
    return counts
  })
  // A caller of `stop` does not await `finished`.
  finished.catch(() => {})
  return { finished, stop: () => endChild(child) }
}
