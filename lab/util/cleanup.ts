import { readdirSync, readlinkSync, rmSync } from 'node:fs'

/**
 * Ends what still works in this folder, and resolves once nothing does: it could be removed by then. A
 * cts-auth that was ended while it started Redis has left a process that is in no file yet, but is in the
 * server's folder from its first moment on.
 */
export async function killProcessesUnder(root: string): Promise<void> {
  for (let left = findProcessesUnder(root); left.length > 0; left = findProcessesUnder(root)) {
    for (const pid of left) killProcess(pid)
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
}

/** Removes a folder and ends what works in it. */
export async function removeFolder(folder: string): Promise<void> {
  await killProcessesUnder(folder)
  rmSync(folder, { recursive: true, force: true })
}

/** The processes whose working folder is this one or below it. */
export function findProcessesUnder(root: string): number[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name))
  return pids.map(Number).filter((pid) => {
    try {
      const folder = readlinkSync(`/proc/${pid}/cwd`)
      return folder === root || folder.startsWith(`${root}/`)
    } catch {
      // It has ended by itself, or is the kernel's.
      return false
    }
  })
}

function killProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // It ended between the look and the signal.
  }
}

/**
 * Runs all of these, in this order, also those after one that fails, and rejects with the first failure: a
 * test or a demo that fails still ends what it started.
 */
export async function runCleanups(...cleanups: (() => unknown)[]): Promise<void> {
  const failures: unknown[] = []
  for (const cleanup of cleanups) {
    try {
      await cleanup()
    } catch (error) {
      failures.push(error)
    }
  }
  if (failures.length > 0) throw failures[0]
}
