import { readdirSync, readlinkSync, rmSync } from 'node:fs'

/**
 * Kills all processes whose working directory is under `root`. This also catches a Redis that cts-auth had
 * started but not yet recorded in a pid file.
 */
export async function killProcessesUnder(root: string): Promise<void> {
  for (let left = findProcessesUnder(root); left.length > 0; left = findProcessesUnder(root)) {
    for (const pid of left) killProcess(pid)
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
}

/** Kills the processes under a directory and removes it. */
export async function removeFolder(folder: string): Promise<void> {
  await killProcessesUnder(folder)
  rmSync(folder, { recursive: true, force: true })
}

/** Lists the processes whose working directory is `root` or below it. */
export function findProcessesUnder(root: string): number[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name))
  return pids.map(Number).filter((pid) => {
    try {
      const folder = readlinkSync(`/proc/${pid}/cwd`)
      return folder === root || folder.startsWith(`${root}/`)
    } catch {
      // The process has exited or is a kernel thread.
      return false
    }
  })
}

function killProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // The process has already exited.
  }
}

/** Runs all cleanups in order, even after one fails, then rejects with the first failure. */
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
