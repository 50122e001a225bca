import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { EXIT_STATUS } from '../model/messages/exit-status.ts'
import { CONTAINER_PATHS } from '../platform/daemon/container.ts'
import { createSupervisor } from '../platform/daemon/supervisor.ts'
import type { InstallPaths } from '../platform/paths.ts'
import {
  filterServices,
  getServiceDeclaration,
  type ServiceName,
  type ServiceSupervisor,
} from '../platform/service-catalog.ts'
import { readHeartbeat } from './health.ts'
import { type ContainerRole, listContainerServices } from './settings.ts'

const READY_TIMEOUT_MS = 60_000
const POLL_INTERVAL_MS = 50

/** `netq-service`, the container's counterpart of systemctl. Returns the exit status, or throws. */
export async function runServiceCommand(
  role: ContainerRole,
  [verb = '', ...units]: readonly string[],
  paths: InstallPaths,
): Promise<number> {
  const services = createSupervisor(paths)
  if (verb === 'status' && units.length === 0) return printStatus(role, services)
  const names = listContainerServices(role)
  const name = names.find((one) => one === units[0]?.replace(/\.service$/, ''))
  if (!name || units.length > 1 || !['start', 'stop', 'restart'].includes(verb)) {
    const usage = 'Usage: netq-service status\n       netq-service start|stop|restart <service>'
    process.stderr.write(`${usage}\nServices: ${names.join(', ')}. Nothing was changed.\n`)
    return EXIT_STATUS.failed
  }
  if (process.getuid?.() !== 0) throw new Error('this command requires root. Nothing was changed')
  // The host's units run this as soon as the container exists.
  await waitUntil(
    async () => existsSync(CONTAINER_PATHS.health),
    'the container has not started its services',
  )
  const { stopTimeoutS, watchdogS } = getServiceDeclaration(name)
  if (verb !== 'start') await services.stop(name, 1000 * stopTimeoutS)
  if (verb === 'stop') return EXIT_STATUS.success
  await services.start(name)
  const seeLog = `see ${paths.logs[name]}`
  await waitUntil(async () => {
    if (!(await services.running(name))) throw new Error(`${name} exited during startup; ${seeLog}`)
    return watchdogS === undefined || readHeartbeat(name) !== ''
  }, `${name} is not ready yet; ${seeLog}`)
  return EXIT_STATUS.success
}

async function printStatus(role: ContainerRole, services: ServiceSupervisor): Promise<number> {
  const names: ServiceName[] = filterServices(
    (declared) => role === 'server' || declared.package === 'netq-agent',
  )
  for (const name of names) {
    const running = await services.running(name)
    process.stdout.write(`${name.padEnd(18)}${running ? `running, pid ${running.pid}` : 'not running'}\n`)
  }
  return EXIT_STATUS.success
}

async function waitUntil(isDone: () => Promise<boolean>, failure: string): Promise<void> {
  for (
    const deadline = performance.now() + READY_TIMEOUT_MS;
    !(await isDone());
    await sleep(POLL_INTERVAL_MS)
  )
    if (performance.now() > deadline) throw new Error(failure)
}
