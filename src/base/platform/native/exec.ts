import { getSystemErrorMessage } from 'node:util'
import { loadKoffi, loadLibc } from './ffi.ts'

/** From fcntl.h; identical on x86-64 and arm64. */
const F_SETFD = 2
const FD_CLOEXEC = 1
const STDIO_FDS = [0, 1, 2]

export interface ExecCalls {
  /** Keeps a descriptor from being inherited by child processes. */
  closeOnExec(fd: number): void
  /** Replaces this process's program, keeping standard I/O and `fds` open. Throws if it cannot be run. */
  exec(argv: readonly string[], env: NodeJS.ProcessEnv, fds: readonly number[]): never
}

/** Loads execve(2). Node's `process.execve` keeps no other descriptor open, and aborts on a failure. */
export async function loadExecCalls(): Promise<ExecCalls> {
  const [ffi, libc] = await Promise.all([loadKoffi(), loadLibc()])
  const fcntl = libc.func('int fcntl(int fd, int command, int flags)')
  const execve = libc.func('int execve(const char *path, const char **argv, const char **env)')
  const closeOnExec = (fd: number) => void fcntl(fd, F_SETFD, FD_CLOEXEC)
  return {
    closeOnExec,
    exec: (argv, env, fds) => {
      for (const kept of [...STDIO_FDS, ...fds]) fcntl(kept, F_SETFD, 0)
      const variables = Object.entries(env).flatMap(([name, value]) =>
        value === undefined ? [] : `${name}=${value}`,
      )
      execve(argv[0], [...argv, null], [...variables, null])
      const reason = getSystemErrorMessage(-ffi.errno())
      for (const fd of fds) closeOnExec(fd)
      throw new Error(`cannot run ${argv[0]}: ${reason}`)
    },
  }
}
