import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { CONTAINER_PATHS, isContainerPrepared } from '../../base/platform/daemon/container.ts'
import { createSupervisor } from '../../base/platform/daemon/supervisor.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import {
  filterServices,
  getServiceDeclaration,
  type ServiceName,
  type ServiceSupervisor,
} from '../../base/platform/service-catalog.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { readHeartbeat } from './health.ts'
import { stepDown } from './run-command.ts'
import { type ContainerRole, listContainerServices } from './settings.ts'
import { findSilentServices } from './socket-probes.ts'

const READY_TIMEOUT_MS = 60_000
const POLL_INTERVAL_MS = 50

/** `netq-service`, the container's counterpart of systemctl. Returns the exit status, or throws. */
export async function runServiceCommand(
  role: ContainerRole,
  [verb = '', ...units]: readonly string[],
  paths: InstallPaths,
  print: (text: string) => Promise<void>,
): Promise<number> {
  const services = createSupervisor(paths)
  if (verb === 'status' && units.length === 0) {
    await print(await formatStatus(role, services))
    return EXIT_STATUS.success
  }
  const store = filterServices((declared) => role === 'server' && declared.supervisedByCtsAuth === true)
  const names = [...store, ...listContainerServices(role)]
  const toUnit = (one: ServiceName) => getServiceDeclaration(one).unit
  // The manual names the units, and `status` the services.
  const name = names.find((one) => [one, toUnit(one)].includes(units[0]?.replace(/\.service$/, '') ?? ''))
  if (!name || units.length > 1 || !['start', 'stop', 'restart'].includes(verb)) {
    const usage = 'Usage: netq-service status\n       netq-service start|stop|restart <service>'
    process.stderr.write(`${usage}\nServices: ${names.map(toUnit).join(', ')}. Nothing was changed.\n`)
    return EXIT_STATUS.failed
  }
  if (process.getuid?.() !== 0) throw new Error('this command requires root. Nothing was changed')
  // The host's units run this as soon as the container exists.
  await waitUntil(
    async () => isContainerPrepared() && existsSync(CONTAINER_PATHS.health),
    'the container has not started its services',
  )
  await (store.includes(name) ? controlStoreService : controlService)(verb, name, services, paths)
  return EXIT_STATUS.success
}

async function controlService(
  verb: string,
  name: ServiceName,
  services: ServiceSupervisor,
  paths: InstallPaths,
): Promise<void> {
  const { stopTimeoutS, watchdogS } = getServiceDeclaration(name)
  if (verb !== 'start') await services.stop(name, 1000 * stopTimeoutS)
  if (verb === 'stop') return
  await services.start(name)
  const seeLog = `see ${paths.logs[name]}`
  await waitUntil(async () => {
    if (!(await services.running(name))) throw new Error(`${name} exited during startup; ${seeLog}`)
    return watchdogS === undefined || readHeartbeat(name) !== ''
  }, `${name} is not ready yet; ${seeLog}`)
}

/** Only cts-auth may start Redis and Sentinel: it chooses their role, so that no second master appears. */
async function controlStoreService(
  verb: string,
  name: ServiceName,
  services: ServiceSupervisor,
  paths: InstallPaths,
): Promise<void> {
  const { unit, stopTimeoutS } = getServiceDeclaration(name)
  const isSupervised = (await services.running('cts-auth')) !== undefined
  if (verb === 'stop' && isSupervised)
    throw new Error(
      `cts-auth would start ${unit} again. Nothing was changed. First run: netq-service stop cts-auth`,
    )
  if (verb !== 'stop' && !isSupervised)
    throw new Error(`only cts-auth starts ${unit}. Nothing was changed. Run: netq-service start cts-auth`)
  if (verb === 'restart' && name === 'redis') await stepDown()
  if (verb !== 'start') await services.stop(name, 1000 * stopTimeoutS)
  if (verb === 'stop') return
  await waitUntil(
    async () => (await findSilentServices(paths, [name])).length === 0,
    `cts-auth has not started ${unit}; see ${paths.logs['cts-auth']}`,
  )
}

async function formatStatus(role: ContainerRole, services: ServiceSupervisor): Promise<string> {
  const names = filterServices((declared) => role === 'server' || declared.package === 'netq-agent')
  const lines = names.map(async (name) => {
    const running = await services.running(name)
    return `${name.padEnd(18)}${running ? `running, pid ${running.pid}` : 'not running'}\n`
  })
  return (await Promise.all(lines)).join('')
}

async function waitUntil(isDone: () => Promise<boolean>, failure: string): Promise<void> {
  for (
    const deadline = performance.now() + READY_TIMEOUT_MS;
    !(await isDone());
    await sleep(POLL_INTERVAL_MS)
  )
    if (performance.now() > deadline) throw new Error(failure)
}
