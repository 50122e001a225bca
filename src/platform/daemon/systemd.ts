import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { type ProcessIdentity, readLiveProcess } from '../process.ts'
import { getServiceDeclaration, type ServiceName, type ServiceSupervisor } from '../service-catalog.ts'

/** The unit of a service. Those of Redis and Sentinel are netq's own; Debian's are not used. */
const toUnitName = (name: ServiceName) => `${getServiceDeclaration(name).unit}.service`

/** Whether this machine was booted with systemd, as sd_booted(3) tells it. */
export function hasSystemd(): boolean {
  return existsSync('/run/systemd/system')
}

/**
 * How long a service may take until its process is there, in milliseconds; it may load its data for longer.
 */
const START_TIMEOUT_MS = 10_000

/**
 * Services as units of systemd. What they need of users, folders and limits is in the units; a stop kills
 * after the unit's own TimeoutStopSec, whatever grace is asked for.
 */
export function createSystemdSupervisor(): ServiceSupervisor {
  const processCache = new Map<ServiceName, ProcessIdentity>()

  async function findRunning(name: ServiceName): Promise<ProcessIdentity | undefined> {
    // The control loop asks twice a second; systemctl (8 ms) is only run when the process is another one than
    // before.
    const cached = processCache.get(name)
    if (cached && readLiveProcess(cached.pid)?.started === cached.started) return cached
    processCache.delete(name)
    if (!mayHaveProcesses(toUnitName(name))) return undefined
    const { pid } = await readUnitStatus(toUnitName(name))
    const mainProcess = pid === 0 ? undefined : readLiveProcess(pid)
    if (mainProcess) processCache.set(name, mainProcess)
    return mainProcess
  }

  async function start(name: ServiceName): Promise<void> {
    const unit = toUnitName(name)
    // Without waiting for readiness: a Redis may load its data for minutes, and its cts-auth has to say so
    // meanwhile.
    await systemctl('start', '--no-block', unit)
    for (const deadline = performance.now() + START_TIMEOUT_MS; !(await findRunning(name)); ) {
      const { active, result } = await readUnitStatus(unit)
      if (active === 'failed')
        throw new Error(`${unit} could not be started (${result}); for details, run: journalctl -u ${unit}`)
      // A slow machine, or one that boots, is at work: that is no failure, and the control loop comes back to
      // it.
      if (performance.now() > deadline)
        throw new Error(
          `${unit} has no process after ${START_TIMEOUT_MS / 1000} s (${active}); systemd is still starting it`,
        )
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  }

  return {
    start,
    running: findRunning,
    stop: async (name) => {
      await systemctl('stop', toUnitName(name))
      // What was killed before it was stopped counts as failed until it is started again: it is to be
      // stopped.
      if ((await readUnitStatus(toUnitName(name))).active === 'failed')
        await systemctl('reset-failed', toUnitName(name))
    },
    restart: async (name) => {
      await systemctl('restart', toUnitName(name))
    },
    kill: async (name) => {
      await systemctl('kill', '--signal=SIGKILL', toUnitName(name))
    },
    memoryLimit: async (name) => {
      const output = await systemctl('show', '--property=MemoryMax,MemoryHigh', toUnitName(name))
      const limits = [...output.matchAll(/=(\d+)$/gm)].map(([, bytes]) => Number(bytes))
      return limits.length > 0 ? Math.min(...limits) : undefined
    },
  }
}

interface UnitStatus {
  /** 0 as long as there is no process. */
  readonly pid: number
  readonly active: string
  /** What became of it the last time, e.g. `exit-code`. */
  readonly result: string
}

async function readUnitStatus(unit: string): Promise<UnitStatus> {
  const output = await systemctl('show', '--property=MainPID,ActiveState,Result', unit)
  const field = (name: string) => new RegExp(`^${name}=(.*)$`, 'm').exec(output)?.[1] ?? ''
  return { pid: Number(field('MainPID')), active: field('ActiveState'), result: field('Result') }
}

/** Rejects with a sentence that has what systemctl said. */
function systemctl(...argv: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile('systemctl', argv, { env: { ...process.env, LC_ALL: 'C' } }, (error, stdout, stderr) => {
      const reason = stderr.trim().replace(/\s*\n\s*/g, ' ') || error?.message
      if (error) reject(new Error(`systemctl ${argv.join(' ')}: ${reason}`))
      else resolve(stdout)
    })
  })
}

/**
 * Whether a unit has a control group, which a unit without processes has not; true where this cannot be told.
 */
function mayHaveProcesses(unit: string): boolean {
  const sliceDir = '/sys/fs/cgroup/system.slice'
  return !existsSync(sliceDir) || existsSync(`${sliceDir}/${unit}`)
}
