import { readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs'

/**
 * Kills all processes whose working directory is under `root`. This also catches a Redis that cts-auth had
 * started but not yet recorded in a pid file.
 */
export async function killProcessesUnder(
  root: string,
  isSpared: (pid: number) => boolean = () => false,
): Promise<void> {
  const findLeft = () => findProcessesUnder(root).filter((pid) => !isSpared(pid))
  for (let left = findLeft(); left.length > 0; left = findLeft()) {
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

/** True for a process that has a terminal and is not part of this job, such as a user's shell. */
export function isAnotherTerminalJob(pid: number): boolean {
  try {
    const { group, terminal } = readJob(pid)
    return terminal !== '0' && group !== readJob(process.pid).group
  } catch {
    // The process has exited.
    return false
  }
}

/** Reads fields 5 and 7 of /proc/<pid>/stat. */
function readJob(pid: number): { group: string | undefined; terminal: string | undefined } {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  const [, , group, , terminal] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return { group, terminal }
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
