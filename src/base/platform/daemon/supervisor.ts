import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { buildUserPrefix, readRedisAccount } from '../accounts.ts'
import { listDirectory, readFileIfExists } from '../files.ts'
import { BUNDLE_DIR } from '../install-location.ts'
import type { InstallPaths } from '../paths.ts'
import { isProcessAlive, isProcessExiting, type ProcessIdentity, parseProcStat } from '../process-identity.ts'
import { getServiceDeclaration, type ServiceName, type ServiceSupervisor } from '../service-catalog.ts'
import {
  CONTAINER_PATHS,
  ensureOwnedDirectory,
  isInContainer,
  type LaunchSettings,
  prepareContainerLaunch,
} from './container.ts'
import { createSystemdSupervisor, hasSystemd } from './systemd.ts'

export { BUNDLE_DIR } from '../install-location.ts'
export type { ServiceName, ServiceSupervisor } from '../service-catalog.ts'

/**
 * Sets the umask $1, writes its own /proc stat line to the pid file $0, and execs the remaining arguments. It
 * exits instead if the pid file names a live process, because overwriting the file would orphan that process.
 * The check and the write share a lock on the directory, so concurrent starts cannot both succeed.
 */
const LAUNCH_SCRIPT = `
start_time() { set -- \${1##*) }; echo "\${20}"; }
umask "$1" && shift && exec 9< "\${0%/*}" && flock 9 && read -r stat < /proc/$$/stat || exit
if read -r known 2> /dev/null < "$0" && read -r current 2> /dev/null < "/proc/\${known%% *}/stat"; then
  case $current in
    *") Z "* | *") X "*) ;;
    *) [ "$(start_time "$known")" != "$(start_time "$current")" ] || exit ;;
  esac
fi
echo "$stat" > "$0" && exec 9<&- && exec "$@"`

/** Removes the pid file $0 under the same lock, unless a restart has replaced the pid $1 in it. */
const REMOVE_PID_FILE_SCRIPT = `exec 9< "\${0%/*}" && flock 9 && read -r known < "$0" && [ "\${known%% *}" != "$1" ] || rm -f "$0"`

/**
 * Runs services as detached child processes, tracked by pid files under `run/`. As with systemd, they outlive
 * the process that started them. Dead services are not restarted here; the cts-auth control loop and the
 * container entry point do that.
 * @param commandPrefix wrapper that enters the target environment and execs the command, e.g. `nsenter ...`
 * @param prepareLaunch runs before each start; by default a service runs as the current user
 * @param bundleDir the build whose daemons to run
 * @param listNodeOptions returns the options with which that build starts Node
 */
export function createChildProcessSupervisor(
  paths: InstallPaths,
  environment: NodeJS.ProcessEnv = process.env,
  commandPrefix: readonly string[] = [],
  prepareLaunch: (name: ServiceName) => Partial<LaunchSettings> = () => ({}),
  bundleDir: string = BUNDLE_DIR,
  listNodeOptions = (name: ServiceName) => getServiceDeclaration(name).nodeOptions ?? [],
): ServiceSupervisor {
  const toArgv = (name: ServiceName) => {
    const nodeOptions = listNodeOptions(name)
    const { command = [process.execPath, ...nodeOptions, join(bundleDir, `${name}.js`)] } =
      getServiceDeclaration(name)
    return command.map((arg) => (typeof arg === 'string' ? arg : paths[arg.file]))
  }
  const toPidFile = (name: ServiceName) => join(paths.pids, name)
  /** Third-party programs do not create the directory of their socket. */
  const socketPaths: Partial<Record<ServiceName, string>> = {
    redis: paths.redisSocket,
    sentinel: paths.sentinelSocket,
    'netq-influxdb': paths.influxSocket,
  }

  async function findRunning(name: ServiceName): Promise<ProcessIdentity | undefined> {
    const target = parseProcStat(readFileIfExists(toPidFile(name)))
    return target && isProcessAlive(target) ? target : undefined
  }

  async function terminate(name: ServiceName, signal: 'SIGTERM' | 'SIGKILL', graceMs: number): Promise<void> {
    const target = await findRunning(name)
    if (!target) return
    const deadline = performance.now() + graceMs
    let isKilled = signal === 'SIGKILL'
    signalProcess(target, signal)
    // As systemd does: a stopped process cannot act on SIGTERM.
    signalProcess(target, 'SIGCONT')
    while (isProcessAlive(target)) {
      if (!isKilled && performance.now() >= deadline) {
        signalProcess(target, 'SIGKILL')
        isKilled = true
      }
      await new Promise((resolve) => setTimeout(resolve, 10))
    }
    const args = ['-c', REMOVE_PID_FILE_SCRIPT, toPidFile(name), String(target.pid)]
    await once(spawn('sh', args, { stdio: 'ignore' }), 'exit')
  }

  async function start(name: ServiceName): Promise<void> {
    const previous = await findRunning(name)
    if (previous && !isProcessExiting(previous)) return
    // A dying process keeps its ports until its last thread is gone.
    while (previous && isProcessAlive(previous)) await new Promise((resolve) => setTimeout(resolve, 10))
    const argv = toArgv(name)
    const logPath = paths.logs[name]
    mkdirSync(dirname(logPath), { recursive: true })
    const logFd = openSync(logPath, 'a', 0o640)
    try {
      // The child writes its own pid file before exec, so a crash cannot leave an untracked process.
      mkdirSync(paths.pids, { recursive: true })
      const launch = prepareLaunch(name)
      const socket = socketPaths[name]
      if (socket !== undefined) mkdirSync(dirname(socket), { recursive: true, mode: 0o700 })
      // Redis and Sentinel rewrite their config files, which contain the cluster secrets.
      const umask = launch.umask ?? (name === 'redis' || name === 'sentinel' ? '077' : '022')
      const launcher = ['sh', '-c', LAUNCH_SCRIPT, toPidFile(name), umask, ...(launch.userPrefix ?? [])]
      const [command = '', ...args] = [...commandPrefix, ...launcher, ...argv]
      const child = spawn(command, args, {
        detached: true,
        stdio: ['ignore', logFd, logFd],
        env: {
          // The daemon's loader keeps its compiled code here; see scripts/README.md.
          NODE_COMPILE_CACHE: join(bundleDir, '.compile-cache'),
          ...environment,
          ...launch.environment,
          NETQ_ROOT: paths.root,
        },
        cwd: paths.root,
      })
      let failure: string | undefined
      child.once('error', (error) => {
        failure = error.message
      })
      child.once('exit', () => {
        failure = `it exited immediately; see ${logPath}`
      })
      child.unref()
      while ((await findRunning(name))?.pid !== child.pid) {
        if (failure !== undefined) {
          if (await findRunning(name)) return
          throw new Error(`${name} could not be started: ${failure}`)
        }
        await new Promise((resolve) => setTimeout(resolve, 2))
      }
    } finally {
      closeSync(logFd)
    }
  }

  return {
    start,
    running: findRunning,
    stop: (name, graceMs = 10_000) => terminate(name, 'SIGTERM', graceMs),
    kill: (name) => terminate(name, 'SIGKILL', 0),
    restart: async (name) => {
      await terminate(name, 'SIGTERM', 10_000)
      await start(name)
    },
  }
}

/** Uses systemd on an installed machine, and child processes under another root or in a container. */
export function createSupervisor(paths: InstallPaths): ServiceSupervisor {
  if (isInContainer(paths)) {
    const prepareLaunch = (name: ServiceName) => prepareContainerLaunch(paths, name)
    return createChildProcessSupervisor(
      { ...paths, pids: CONTAINER_PATHS.pids },
      process.env,
      [],
      prepareLaunch,
    )
  }
  if (paths.root === '/' && hasSystemd()) return createSystemdSupervisor()
  return createChildProcessSupervisor(paths, process.env, [], (name) => prepareRedisLaunch(paths, name))
}

/** Gives Redis and Sentinel the user, umask and directories of their units, if this root has the account. */
function prepareRedisLaunch(paths: InstallPaths, name: ServiceName): Partial<LaunchSettings> {
  const { user, umask = '0022', directories = {} } = getServiceDeclaration(name)
  const account = user && readRedisAccount(paths)
  if (!account) return {}
  for (const [path, mode] of Object.entries(directories))
    ensureOwnedDirectory(join(paths.root, path), mode, account)
  return { userPrefix: buildUserPrefix(account), umask }
}

/** Lists the services that were started under this root and not stopped since, including crashed ones. */
export function listStartedServices(paths: InstallPaths): ServiceName[] {
  return listDirectory(isInContainer(paths) ? CONTAINER_PATHS.pids : paths.pids) as ServiceName[]
}

function signalProcess(target: ProcessIdentity, signal: NodeJS.Signals): void {
  try {
    if (isProcessAlive(target)) process.kill(target.pid, signal)
  } catch {
    // The process exited after the check.
  }
}
