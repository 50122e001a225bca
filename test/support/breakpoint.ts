import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { vi } from 'vitest'
import type { LabServer } from '../../lab/cluster/server.ts'
import { until } from './until.ts'

export const BREAKPOINT_HOOK = join(import.meta.dirname, 'breakpoint-hook.cjs')

/** Lets the servers that this test file creates stop at breakpoints. Call it at the top of the file. */
export function enableBreakpoints(): void {
  vi.stubEnv('NODE_OPTIONS', `${process.env.NODE_OPTIONS ?? ''} --require "${BREAKPOINT_HOOK}"`)
}

/**
 * Makes a server's cts-auth stop itself when it next logs a matching line, and runs `strike` while it is
 * stopped. Actions are logged before they are executed. The breakpoint is set when this function returns.
 * @returns a promise that resolves once cts-auth continues or is dead, and rejects if the line is not logged
 */
export async function atBreakpoint(server: LabServer, pattern: RegExp, strike: () => void): Promise<void> {
  const path = join(server.paths.root, 'breakpoint')
  rmSync(`${path}.reached`, { force: true })
  writeFileSync(`${path}.new`, pattern.source)
  renameSync(`${path}.new`, path)
  const { pid } = (await server.services.running('cts-auth'))!
  // A signal to continue is lost if it arrives before the stop.
  const isStopped = () => /\) T /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  await until(`${server.name} logs ${pattern}`, () => existsSync(`${path}.reached`) && isStopped())
  strike()
  try {
    process.kill(pid, 'SIGCONT')
  } catch {
    // `strike` killed it.
  }
}
