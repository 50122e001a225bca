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
const BECOME = `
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
const FORGET = `exec 9< "\${0%/*}" && flock 9 && read -r known < "$0" && [ "\${known%% *}" != "$1" ] || rm -f "$0"`

/**
 * Node keeps there what it has compiled: a daemon starts with 0.18 s of a core instead of 0.32 s, most of it
 * of its packages.
 */
const COMPILED = join(BUNDLE_DIR, '.compile-cache')

/**
 * Services as detached child processes, known by a file each below `run/`: they outlive whoever started them,
 * as they would under systemd, and whoever comes next finds them again. Nothing here restarts what dies;
 * cts-auth's loop does.
 * @param inside what enters the place in which they run and becomes the command behind it, e.g. `nsenter ...`
 */
export function createChildProcessSupervisor(
  paths: Paths,
  environment: NodeJS.ProcessEnv = process.env,
  inside: readonly string[] = [],
): ServiceSupervisor {
  const argvOf = (name: ServiceName) => {
    const { command = [process.execPath, join(BUNDLE_DIR, `${name}.js`)] } = getServiceDeclaration(name)
    return command.map((word) => (typeof word === 'string' ? word : paths[word.file]))
  }
  const file = (name: ServiceName) => join(paths.pids, name)
  /** Of those that are no programs of ours, and make no folder for it. */
  const socketOf = (name: ServiceName) =>
    name === 'redis'
      ? paths.redisSocket
      : name === 'sentinel'
        ? paths.sentinelSocket
        : name === 'netq-influxdb'
          ? paths.influxSocket
          : undefined

  async function running(name: ServiceName): Promise<ProcessIdentity | undefined> {
    const known = parseProcStat(readFileIfExists(file(name)))
    return known && readLiveProcess(known.pid)?.started === known.started ? known : undefined
  }

  async function end(name: ServiceName, signal: 'SIGTERM' | 'SIGKILL', graceMs: number): Promise<void> {
    const known = await running(name)
    if (!known) return
    const deadline = performance.now() + graceMs
    for (let next = signal; ; ) {
      signalProcess(known, next)
      while (performance.now() < deadline || next === 'SIGKILL') {
        if (readLiveProcess(known.pid)?.started !== known.started) {
          await forget(file(name), known)
          return
        }
        await new Promise((resolve) => setTimeout(resolve, 10))
      }
      next = 'SIGKILL'
    }
  }

  async function start(name: ServiceName): Promise<void> {
    if (await running(name)) return
    const [argv, log] = [argvOf(name), paths.logs[name]]
    mkdirSync(dirname(log), { recursive: true })
    const out = openSync(log, 'a', 0o640)
    try {
      // The process writes down itself who it is before it becomes the program: nobody can die in between.
      mkdirSync(paths.pids, { recursive: true })
      const socket = socketOf(name)
      if (socket !== undefined) mkdirSync(dirname(socket), { recursive: true, mode: 0o700 })
      // What Redis and Sentinel write, and write again by themselves, holds the cluster's secrets.
      const umask = name === 'redis' || name === 'sentinel' ? '077' : '022'
      const [command = '', ...rest] = [...inside, 'sh', '-c', BECOME, file(name), umask, ...argv]
      const child = spawn(command, rest, {
        detached: true,
        stdio: ['ignore', out, out],
        env: { NODE_COMPILE_CACHE: COMPILED, ...environment, NETQ_ROOT: paths.root },
        cwd: paths.root,
      })
      let failed: string | undefined
      child.once('error', (error) => {
        failed = error.message
      })
      child.once('exit', () => {
        failed = `it exited immediately; see ${log}`
      })
      child.unref()
      while ((await running(name))?.pid !== child.pid) {
        if (failed !== undefined) {
          if (await running(name)) return
          throw new Error(`${name} could not be started: ${failed}`)
        }
        await new Promise((resolve) => setTimeout(resolve, 2))
      }
    } finally {
      closeSync(out)
    }
  }

  return {
    start,
    running,
    stop: (name, graceMs = 10_000) => end(name, 'SIGTERM', graceMs),
    kill: (name) => end(name, 'SIGKILL', 0),
    restart: async (name) => {
      await end(name, 'SIGTERM', 10_000)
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

async function forget(file: string, { pid }: ProcessIdentity): Promise<void> {
  await once(spawn('sh', ['-c', FORGET, file, String(pid)], { stdio: 'ignore' }), 'exit')
}

function signalProcess(known: ProcessIdentity, signal: NodeJS.Signals): void {
  if (readLiveProcess(known.pid)?.started !== known.started) return
  try {
    process.kill(known.pid, signal)
  } catch {
    // It ended between the look and the signal.
  }
}
