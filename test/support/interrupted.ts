import { spawn } from 'node:child_process'
import { expect } from 'vitest'
import type { LabServer } from '../../lab/cluster/server.ts'
import type { TestCluster } from './cluster.ts'
import { prepareKill, whenLogged } from './triggers.ts'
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
 * Runs a change, kills the cts-auth of `victim` when `on` logs the pattern, and restarts it.
 * @param meanwhile runs while it is down
 * @returns the command's output, and whether the kill happened: a very short step is not always logged
 */
export async function interruptChange(
  on: LabServer,
  pattern: RegExp,
  victim: LabServer,
  change: () => Promise<{ out: string }>,
  meanwhile: () => Promise<unknown> = async () => {},
): Promise<{ out: string; killed: boolean }> {
  const kill = await prepareKill(victim, 'cts-auth')
  let killedAt = 0
  const cancel = whenLogged(on, pattern, () => {
    kill()
    killedAt = Date.now()
  })
  try {
    const answer = change()
    const came = await waitForKill(answer, () => killedAt)
    if (came) await meanwhile().finally(() => restartKilled(victim))
    else process.stdout.write(`${on.name} did not log ${pattern}\n`)
    return { out: (await answer).out, killed: came }
  } finally {
    cancel()
  }
}

/**
 * Restarts a killed cts-auth once it has exited. That can take over a second under load, and `start` ignores
 * a running service.
 */
export async function restartKilled(server: LabServer): Promise<void> {
  await until(`cts-auth on ${server.name} is dead`, async () => !(await server.services.running('cts-auth')))
  await server.services.start('cts-auth')
}

/**
 * Waits until the victim has been down for `DEAD_MS`, or the command has ended without a kill.
 * @param killedAt returns the time of the kill, or 0
 * @returns true if the kill happened
 */
export async function waitForKill(
  answer: Promise<{ out: string }>,
  killedAt: () => number,
): Promise<boolean> {
  let over = false
  void answer.then(() => {
    over = true
  })
  await until('the victim is killed', () => (killedAt() > 0 ? Date.now() - killedAt() > DEAD_MS : over))
  return killedAt() > 0
}

/** Runs a command on a server and kills it after this many lines. @returns its output */
export function runAndKill(
  cluster: TestCluster,
  on: string,
  words: readonly string[],
  lines: number,
): Promise<string> {
  const { NETQ_ROOT: _, ...env } = process.env
  const argv = [cluster.program, '--on', on, 'config', 'ts', ...words]
  const child = spawn(process.execPath, argv, { env: { ...env, NETQ_DEMO: cluster.targetsFile } })
  let output = ''
  child.stdout.on('data', (part: Buffer) => {
    output += part
    if (output.split('\n').length > lines) child.kill('SIGKILL')
  })
  return new Promise((resolve) => child.once('close', () => resolve(output)))
}
