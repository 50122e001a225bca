import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect } from 'vitest'
import type { LabServer } from '../../lab/cluster/server.ts'
import { atBreakpoint, BREAKPOINT_HOOK } from './breakpoint.ts'
import type { TestCluster } from './cluster.ts'
import { prepareKill } from './triggers.ts'
import { until } from './until.ts'

/** Time that a killed cts-auth stays down: long enough for its peers to notice. */
export const DEAD_MS = 1000

/** Expects a command's final message, if it printed one, to match the cluster's state. */
export function expectAccurateResult(out: string, now: { master: string; order: string }): void {
  const output = /(?:^|\s)(\S+) is the master, .* are its replicas; all three agree\.\n$/.exec(out)?.[1]
  if (output !== undefined) expect(output).toBe(now.master)
  if (/Nothing was changed\.\n$/.test(out)) expect(out).not.toMatch(/all three agree/)
}

/**
 * Runs a change, kills the cts-auth of `victim` exactly when `on` logs the pattern, and restarts it. Rejects
 * if the pattern is not logged. Needs `enableBreakpoints`.
 * @param meanwhile runs while it is down
 * @returns the result of the change
 */
export async function interruptChange<T>(
  on: LabServer,
  pattern: RegExp,
  victim: LabServer,
  change: () => Promise<T>,
  meanwhile: () => Promise<unknown> = async () => {},
): Promise<T> {
  const killed = atBreakpoint(on, pattern, await prepareKill(victim, 'cts-auth'))
  const result = change()
  await killed
  const killedAt = Date.now()
  await until('the others have noticed', () => Date.now() - killedAt > DEAD_MS)
  await meanwhile().finally(() => restartKilled(victim))
  return result
}

/**
 * Restarts a killed cts-auth once it has exited. That can take over a second under load, and `start` ignores
 * a running service.
 */
export async function restartKilled(server: LabServer): Promise<void> {
  await until(`cts-auth on ${server.name} is dead`, async () => !(await server.services.running('cts-auth')))
  await server.services.start('cts-auth')
}

/** Runs a command on a server, which is killed as it prints this line. Fails if it ends by itself. */
export async function runAndKill(
  cluster: TestCluster,
  on: string,
  words: readonly string[],
  lines: number,
): Promise<void> {
  const { NETQ_ROOT: _, ...env } = process.env
  const argv = ['--require', BREAKPOINT_HOOK, cluster.program, '--on', on, 'config', 'ts', ...words]
  const child = spawn(process.execPath, argv, {
    env: { ...env, NETQ_DEMO: cluster.targetsFile, NETQ_TEST_KILL_AFTER_LINES: String(lines) },
  })
  let output = ''
  child.stdout.on('data', (part: Buffer) => {
    output += part
  })
  const [, signal] = await once(child, 'close')
  expect(signal, `the command ended before line ${lines}:\n${output}`).toBe('SIGKILL')
}
