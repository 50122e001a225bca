import { once } from 'node:events'
import { accessSync, constants, existsSync } from 'node:fs'
import { Socket } from 'node:net'
import { constants as system } from 'node:os'
import { join } from 'node:path'
import { getSystemErrorMessage } from 'node:util'
import { succeeds } from '../../attempt.ts'
import { loadKoffi, loadLibc, type NamespaceEntry, stayInNamespaces } from './ffi.ts'

/** From the libc headers; identical on x86-64 and arm64. */
const POSIX_SPAWN_SETSIGDEF = 0x04
const POSIX_SPAWN_SETSIGMASK = 0x08
const POSIX_SPAWN_SETSID = 0x80
const O_RDONLY = 0
const O_CLOEXEC = 0o2000000
const WNOHANG = 1
/** Large enough for sigset_t, posix_spawnattr_t and posix_spawn_file_actions_t. */
const STRUCT_BYTES = 512

/** Exit status, or the name of the terminating signal. */
interface ExitStatus {
  readonly status: number
  readonly killedBy: string | undefined
}

/** A child process that leads its own session. */
export interface SpawnedProcess {
  readonly pid: number
  readonly stdout: Socket
  readonly stderr: Socket
  /** Resolves once the process has exited and all its descendants have closed stdout and stderr. */
  readonly exited: Promise<ExitStatus>
}

/**
 * Starts a program with posix_spawn and stdin from /dev/null. This costs a quarter of Node's `spawn`, which
 * forks and then takes a copy-on-write fault for every page it touches. Rejects if the program cannot be run.
 * @returns undefined if the program is not found
 */
export async function spawnProcess(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  enter: NamespaceEntry = stayInNamespaces,
): Promise<SpawnedProcess | undefined> {
  spawnerPromise ??= loadSpawner()
  const spawner = await spawnerPromise
  return enter(() => {
    const path = findExecutable(argv[0] ?? '', env)
    return path === undefined ? undefined : spawner(path, argv, env)
  })
}

/** Searches the PATH of `env`, like which(1). */
export function findExecutable(program: string, env: NodeJS.ProcessEnv): string | undefined {
  if (program.includes('/')) return program
  const directories = (env.PATH ?? '').split(':').filter(Boolean)
  return directories.map((directory) => join(directory, program)).find(isExecutable)
}

function isExecutable(path: string): boolean {
  // Most directories of a PATH lack the program, and the error for each costs far more than its lookup.
  return existsSync(path) && succeeds(() => accessSync(path, constants.X_OK))
}

type Spawner = (path: string, argv: readonly string[], env: NodeJS.ProcessEnv) => SpawnedProcess | undefined
let spawnerPromise: Promise<Spawner> | undefined

async function loadSpawner(): Promise<Spawner> {
  const [ffi, libc] = await Promise.all([loadKoffi(), loadLibc()])
  const pipe = libc.func('int pipe2(void *ends, int flags)')
  const close = libc.func('int close(int fd)')
  const spawn = libc.func(
    'int posix_spawn(void *pid, const char *path, void *actions, void *attr, const char **argv, const char **env)',
  )
  const initActions = libc.func('int posix_spawn_file_actions_init(void *actions)')
  const destroyActions = libc.func('int posix_spawn_file_actions_destroy(void *actions)')
  const addOpen = libc.func(
    'int posix_spawn_file_actions_addopen(void *actions, int fd, const char *path, int flags, uint32_t mode)',
  )
  const addDup2 = libc.func('int posix_spawn_file_actions_adddup2(void *actions, int fd, int as)')
  const waitpid = libc.func('int waitpid(int pid, void *status, int options)')

  const attributes = Buffer.alloc(STRUCT_BYTES)
  libc.func('int posix_spawnattr_init(void *attributes)')(attributes)
  // Reset signal dispositions: Node ignores SIGPIPE, and the child would inherit that.
  const allSignals = Buffer.alloc(STRUCT_BYTES, 0xff)
  libc.func('int posix_spawnattr_setsigdefault(void *attr, const void *signals)')(attributes, allSignals)
  const flags = POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSID
  libc.func('int posix_spawnattr_setflags(void *attr, short flags)')(attributes, flags)

  /** Keyed by pid. */
  const exitListeners = new Map<number, (exit: ExitStatus) => void>()
  process.on('SIGCHLD', () => {
    const status = new Int32Array(1)
    for (const [pid, onExit] of exitListeners) {
      if (waitpid(pid, status, WNOHANG) !== pid) continue
      exitListeners.delete(pid)
      onExit(parseWaitStatus(status[0]!))
    }
  })

  const toError = (errno: number) => new Error(getSystemErrorMessage(-errno))
  return (path, argv, env) => {
    const stdoutPipe = new Int32Array(2)
    const stderrPipe = new Int32Array(2)
    if (pipe(stdoutPipe, O_CLOEXEC) !== 0 || pipe(stderrPipe, O_CLOEXEC) !== 0) {
      const errno = ffi.errno()
      for (const fd of stdoutPipe) if (fd !== 0) close(fd)
      throw toError(errno)
    }
    const pid = new Int32Array(1)
    const actions = Buffer.alloc(STRUCT_BYTES)
    initActions(actions)
    addOpen(actions, 0, '/dev/null', O_RDONLY, 0)
    addDup2(actions, stdoutPipe[1], 1)
    addDup2(actions, stderrPipe[1], 2)
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`)
    const errno = spawn(pid, path, actions, attributes, [...argv, null], [...variables, null]) as number
    destroyActions(actions)
    close(stdoutPipe[1])
    close(stderrPipe[1])
    const stdout = new Socket({ fd: stdoutPipe[0]!, readable: true })
    const stderr = new Socket({ fd: stderrPipe[0]!, readable: true })
    if (errno !== 0) {
      stdout.destroy()
      stderr.destroy()
      if (errno === system.errno.ENOENT) return undefined
      throw toError(errno)
    }
    const reaped = new Promise<ExitStatus>((resolve) => exitListeners.set(pid[0]!, resolve))
    const closed = [stdout, stderr].map((stream) => once(stream, 'close'))
    return { pid: pid[0]!, stdout, stderr, exited: Promise.all(closed).then(() => reaped) }
  }
}

function parseWaitStatus(status: number): ExitStatus {
  const signal = status & 0x7f
  const name = Object.entries(system.signals).find(([, number]) => number === signal)?.[0]
  return { status: (status >> 8) & 0xff, killedBy: signal === 0 ? undefined : (name ?? `signal ${signal}`) }
}
