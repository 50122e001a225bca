import { execFile } from 'node:child_process'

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
