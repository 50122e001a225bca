/** The file that marks the demo's directory as in use. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'

/**
 * Marks the directory until this process exits, unless another demo runs in it.
 * @returns the pid of that other demo
 */
export function claimPidFile(pidFile: string): number | undefined {
  const other = findRunningDemo(pidFile)
  if (other !== undefined) return other
  mkdirSync(dirname(pidFile), { recursive: true })
  writeFileSync(pidFile, String(process.pid))
  process.once('exit', () => rmSync(pidFile, { force: true }))
  return undefined
}

/** Returns the pid of the other demo that runs in this directory, if there is one. */
export function findRunningDemo(pidFile: string): number | undefined {
  try {
    const pid = Number(readFileSync(pidFile, 'utf8'))
    const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8')
    return command.includes(basename(process.argv[1] ?? 'demo')) && pid !== process.pid ? pid : undefined
  } catch {
    return undefined
  }
}
