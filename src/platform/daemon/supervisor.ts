import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readFileIfExists } from '../files.ts'
import { BUNDLE_DIR } from '../installation.ts'
import type { Paths } from '../paths.ts'
import { type ProcessIdentity, parseProcStat, readLiveProcess } from '../process.ts'
import { getServiceDeclaration, type ServiceName, type ServiceSupervisor } from '../service-catalog.ts'
import { createSystemdSupervisor, hasSystemd } from './systemd.ts'

export { BUNDLE_DIR } from '../installation.ts'
export type { ServiceName, ServiceSupervisor } from '../service-catalog.ts'

/**
 * Takes the umask $1, keeps its line of /proc in the file $0, and becomes the command that follows. It ends
 * if the process that is in the file lives: somebody else has just started the same, and overwritten it would
 * never be found again. The look and the writing are one step, under a lock on the file's folder: without it
 * two that looked at the same moment both ran, and the one that was overwritten stayed for good.
 */
const LAUNCH_SCRIPT = `
began() { set -- \${1##*) }; echo "\${20}"; }
umask "$1" && shift && exec 9< "\${0%/*}" && flock 9 && read -r stat < /proc/$$/stat || exit
if read -r known 2> /dev/null < "$0" && read -r now 2> /dev/null < "/proc/\${known%% *}/stat"; then
  case $now in
    *") Z "* | *") X "*) ;;
    *) [ "$(began "$known")" != "$(began "$now")" ] || exit ;;
  esac
fi
echo "$stat" > "$0" && exec 9<&- && exec "$@"`

/**
 * Removes the file $0 under the same lock, but not if another process than $1 is in it by now: whoever keeps
 * the service running may have started it again as soon as it was dead, and would never find it again.
 */
const REMOVE_PID_FILE_SCRIPT = `exec 9< "\${0%/*}" && flock 9 && read -r known < "$0" && [ "\${known%% *}" != "$1" ] || rm -f "$0"`

/**
 * Node keeps there what it has compiled: a daemon starts with 0.18 s of a core instead of 0.32 s, most of it
 * of its packages.
 */
const COMPILE_CACHE_DIR = join(BUNDLE_DIR, '.compile-cache')

/**
 * Services as detached child processes, known by a file each below `run/`: they outlive whoever started them,
 * as they would under systemd, and whoever comes next finds them again. Nothing here restarts what dies;
 * cts-auth's loop does.
 * @param commandPrefix what enters the place in which they run and becomes the command behind it, e.g. `nsenter ...`
 */
export function createChildProcessSupervisor(
  paths: Paths,
  environment: NodeJS.ProcessEnv = process.env,
  commandPrefix: readonly string[] = [],
): ServiceSupervisor {
  const toArgv = (name: ServiceName) => {
    const { command = [process.execPath, join(BUNDLE_DIR, `${name}.js`)] } = getServiceDeclaration(name)
    return command.map((arg) => (typeof arg === 'string' ? arg : paths[arg.file]))
  }
  const toPidFile = (name: ServiceName) => join(paths.pids, name)
  /** Of those that are no programs of ours, and make no folder for it. */
  const toSocketPath = (name: ServiceName) =>
    name === 'redis'
      ? paths.redisSocket
      : name === 'sentinel'
        ? paths.sentinelSocket
        : name === 'netq-influxdb'
          ? paths.influxSocket
          : undefined

  async function findRunning(name: ServiceName): Promise<ProcessIdentity | undefined> {
    const target = parseProcStat(readFileIfExists(toPidFile(name)))
    return target && readLiveProcess(target.pid)?.started === target.started ? target : undefined
  }

  async function terminate(name: ServiceName, signal: 'SIGTERM' | 'SIGKILL', graceMs: number): Promise<void> {
    const target = await findRunning(name)
    if (!target) return
    const deadline = performance.now() + graceMs
    for (let nextSignal = signal; ; ) {
      signalProcess(target, nextSignal)
      while (performance.now() < deadline || nextSignal === 'SIGKILL') {
        if (readLiveProcess(target.pid)?.started !== target.started) {
          await removePidFile(toPidFile(name), target)
          return
        }
        await new Promise((resolve) => setTimeout(resolve, 10))
      }
      nextSignal = 'SIGKILL'
    }
  }

  async function start(name: ServiceName): Promise<void> {
    if (await findRunning(name)) return
    const [argv, logPath] = [toArgv(name), paths.logs[name]]
    mkdirSync(dirname(logPath), { recursive: true })
    const logFd = openSync(logPath, 'a', 0o640)
    try {
      // The process writes down itself who it is before it becomes the program: nobody can die in between.
      mkdirSync(paths.pids, { recursive: true })
      const socket = toSocketPath(name)
      if (socket !== undefined) mkdirSync(dirname(socket), { recursive: true, mode: 0o700 })
      // What Redis and Sentinel write, and write again by themselves, holds the cluster's secrets.
      const umask = name === 'redis' || name === 'sentinel' ? '077' : '022'
      const [command = '', ...args] = [
        ...commandPrefix,
        'sh',
        '-c',
        LAUNCH_SCRIPT,
        toPidFile(name),
        umask,
        ...argv,
      ]
      const child = spawn(command, args, {
        detached: true,
        stdio: ['ignore', logFd, logFd],
        env: { NODE_COMPILE_CACHE: COMPILE_CACHE_DIR, ...environment, NETQ_ROOT: paths.root },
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

/**
 * The services of this root: units of systemd on an installed machine, child processes in a folder or a
 * container.
 */
export function createSupervisor(paths: Paths): ServiceSupervisor {
  return paths.root === '/' && hasSystemd() ? createSystemdSupervisor() : createChildProcessSupervisor(paths)
}

/** The names of the services that were started below this root and not stopped since, dead or alive. */
export function listStartedServices(paths: Paths): ServiceName[] {
  try {
    return readdirSync(paths.pids) as ServiceName[]
  } catch {
    return []
  }
}

async function removePidFile(pidFile: string, { pid }: ProcessIdentity): Promise<void> {
  await once(spawn('sh', ['-c', REMOVE_PID_FILE_SCRIPT, pidFile, String(pid)], { stdio: 'ignore' }), 'exit')
}

function signalProcess(target: ProcessIdentity, signal: NodeJS.Signals): void {
  if (readLiveProcess(target.pid)?.started !== target.started) return
  try {
    process.kill(target.pid, signal)
  } catch {
    // It ended between the look and the signal.
  }
}
