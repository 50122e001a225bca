import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'

export function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null
}

/**
 * Stops a child process and waits until it has exited.
 * @param requestStop asks it to exit; it is killed after `graceMs`. Without it the child is killed
 *   immediately
 */
export async function endChild(
  child: ChildProcess,
  requestStop?: () => void,
  graceMs = 10_000,
): Promise<void> {
  if (hasEnded(child)) return
  const exited = once(child, 'exit')
  const kill = () => child.kill('SIGKILL')
  const timer = requestStop ? setTimeout(kill, graceMs) : undefined
  ;(requestStop ?? kill)()
  await exited
  clearTimeout(timer)
}
