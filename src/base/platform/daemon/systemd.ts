import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFileIfExists } from '../files.ts'
import { isProcessAlive, type ProcessIdentity, readLiveProcess } from '../process-identity.ts'
import { getServiceDeclaration, type ServiceName, type ServiceSupervisor } from '../service-catalog.ts'

/** netq ships its own units for Redis and Sentinel; Debian's are not used. */
const toUnitName = (name: ServiceName) => `${getServiceDeclaration(name).unit}.service`

/** Same test as sd_booted(3). */
export function hasSystemd(): boolean {
  return existsSync('/run/systemd/system')
}

/** Time allowed for the main process to appear. Loading its data may take longer. */
const START_TIMEOUT_MS = 10_000
/** Time that a stop leaves a start in progress. Sentinel needs up to a second on a busy machine. */
const ACTIVATION_GRACE_MS = 3000

/** Runs services as systemd units. `stop` ignores `graceMs`: the unit's TimeoutStopSec applies. */
export function createSystemdSupervisor(): ServiceSupervisor {
  const processCache = new Map<ServiceName, ProcessIdentity>()
  const sliceDir = findSystemSlice(readFileIfExists('/proc/self/cgroup') ?? '')

  async function findRunning(name: ServiceName): Promise<ProcessIdentity | undefined> {
    // The control loop polls twice a second, so systemctl (8 ms) runs only when the process has changed.
    const cached = processCache.get(name)
    if (cached && isProcessAlive(cached)) return cached
    processCache.delete(name)
    if (!mayHaveProcesses(sliceDir, toUnitName(name))) return undefined
    const { pid } = await readUnitStatus(toUnitName(name))
    const mainProcess = pid === 0 ? undefined : readLiveProcess(pid)
    if (mainProcess) processCache.set(name, mainProcess)
    return mainProcess
  }

  async function start(name: ServiceName): Promise<void> {
    const unit = toUnitName(name)
    // Do not wait for readiness: Redis may load its data for minutes, which cts-auth must be able to report.
    await systemctl('start', '--no-block', unit)
    for (const deadline = performance.now() + START_TIMEOUT_MS; !(await findRunning(name)); ) {
      const { active, result } = await readUnitStatus(unit)
      if (active === 'failed')
        throw new Error(`${unit} could not be started (${result}); for details, run: journalctl -u ${unit}`)
      // A slow or booting machine is not a failure; the control loop will retry.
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
      const unit = toUnitName(name)
      await waitForActivation(unit)
      await systemctl('stop', unit)
      // A unit that was killed before the stop stays in the failed state until it is reset.
      if ((await readUnitStatus(unit)).active === 'failed') await systemctl('reset-failed', unit)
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

/** A stop cancels a start in progress, and would make an operator's `systemctl restart` fail. */
async function waitForActivation(unit: string): Promise<void> {
  const deadline = performance.now() + ACTIVATION_GRACE_MS
  while ((await readUnitStatus(unit)).active === 'activating' && performance.now() < deadline)
    await new Promise((resolve) => setTimeout(resolve, 20))
}

/** `pid` is 0 while there is no process. `result` is that of the last run, e.g. `exit-code`. */
async function readUnitStatus(unit: string): Promise<{ pid: number; active: string; result: string }> {
  const output = await systemctl('show', '--property=MainPID,ActiveState,Result', unit)
  const field = (name: string) => new RegExp(`^${name}=(.*)$`, 'm').exec(output)?.[1] ?? ''
  return { pid: Number(field('MainPID')), active: field('ActiveState'), result: field('Result') }
}

/** Rejects with an error that includes the stderr of systemctl. */
function systemctl(...argv: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile('systemctl', argv, { env: { ...process.env, LC_ALL: 'C' } }, (error, stdout, stderr) => {
      const reason = stderr.trim().replace(/\s*\n\s*/g, ' ') || error?.message
      if (error) reject(new Error(`systemctl ${argv.join(' ')}: ${reason}`, { cause: error }))
      else resolve(stdout)
    })
  })
}

/** A unit without processes has no cgroup. Returns true if cgroups cannot be inspected. */
function mayHaveProcesses(sliceDir: string, unit: string): boolean {
  return !existsSync(sliceDir) || existsSync(`${sliceDir}/${unit}`)
}

/**
 * Returns the directory of the services' cgroups. With cgroup v1, a container may see the hierarchy of its
 * host, so the path is that of the calling service.
 * @param ownCgroups the text of /proc/self/cgroup
 */
export function findSystemSlice(ownCgroups: string): string {
  const v1Path = /:name=systemd:(.*\/system\.slice)\/[^/\n]+$/m.exec(ownCgroups)?.[1]
  return v1Path === undefined ? '/sys/fs/cgroup/system.slice' : `/sys/fs/cgroup/systemd${v1Path}`
}
