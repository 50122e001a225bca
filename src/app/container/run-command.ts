import { execFile } from 'node:child_process'

/** cts-auth gives up a switchover after 12 s. */
const STEP_DOWN_TIMEOUT_MS = 20_000

export interface ProgramResult {
  readonly ok: boolean
  /** Standard output and standard error on one line. */
  readonly output: string
}

/** Runs a program until it exits or the signal aborts it. Never rejects. */
export function runProgram(
  [command = '', ...args]: readonly string[],
  signal?: AbortSignal,
): Promise<ProgramResult> {
  return new Promise((resolve) => {
    execFile(command, args, signal ? { signal } : {}, (error, stdout, stderr) => {
      const output = `${stdout}${stderr}`.trim() || (error?.message ?? '')
      resolve({ ok: error === null, output: output.replace(/\s*\n\s*/g, ' ') })
    })
  })
}

/** Demotes a master, so that stopping its Redis causes a switchover and not a failover. */
export function stepDown(): Promise<ProgramResult> {
  return runProgram(['netq', 'config', 'ts', 'step-down'], AbortSignal.timeout(STEP_DOWN_TIMEOUT_MS))
}
