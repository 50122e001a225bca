import { expect, it, vi } from 'vitest'
import { ServiceMonitor } from '../../../../src/app/container/service-monitor.ts'
import type { ServiceName, ServiceSupervisor } from '../../../../src/base/platform/service-catalog.ts'

/** A monitor over a fake supervisor, whose started services have a pid unless they crashed. */
function createMonitor(started: Partial<Record<ServiceName, number | undefined>>) {
  const heartbeats: Partial<Record<ServiceName, string>> = {}
  const actions: string[] = []
  const record = (verb: string) => async (name: ServiceName) => void actions.push(`${verb} ${name}`)
  const services: ServiceSupervisor = {
    start: record('start'),
    stop: record('stop'),
    restart: record('restart'),
    kill: record('kill'),
    running: async (name) => (started[name] === undefined ? undefined : { pid: started[name] }),
  }
  const monitor = new ServiceMonitor({
    services,
    log: { debug: vi.fn(), info: vi.fn(), warning: vi.fn(), error: vi.fn() },
    expected: ['netqd', 'netq-gui'],
    listStarted: () => Object.keys(started) as ServiceName[],
    readHeartbeat: (name) => heartbeats[name] ?? '',
  })
  const pass = async (seconds: number) => {
    for (let i = 0; i < 2 * seconds; i++) await monitor.poll(500)
  }
  return { monitor, heartbeats, actions, pass }
}

it('starts a crashed service after a second, and leaves Sentinel to cts-auth', async () => {
  const { monitor, actions, pass } = createMonitor({ netqd: undefined, sentinel: undefined })
  await pass(1)
  expect([actions, monitor.listProblems()]).toEqual([[], ['netqd has exited', 'sentinel has exited']])
  await pass(1)
  expect(actions).toEqual(['start netqd'])
})

it('leaves a stopped service stopped, which is a problem only if it is required', async () => {
  const { monitor, actions, pass } = createMonitor({})
  await pass(5)
  expect([actions, monitor.listProblems()]).toEqual([[], ['netqd is stopped']])
})

it('reports a service until it is ready, and restarts it when its heartbeat stops', async () => {
  const { monitor, heartbeats, actions, pass } = createMonitor({ netqd: 7, 'netq-influxdb': 8 })
  await pass(1)
  expect(monitor.listProblems()).toEqual(['netqd is starting'])
  for (const beat of ['1', '2', '3']) {
    heartbeats.netqd = beat
    await pass(59)
  }
  expect([actions, monitor.listProblems()]).toEqual([[], []])
  await pass(2)
  expect(actions).toEqual(['kill netqd', 'start netqd'])
})

it('kills a Redis that has been silent for a minute without a break, and leaves its start to cts-auth', async () => {
  const { monitor, actions, pass } = createMonitor({ redis: 7 })
  for (const silent of [['redis'], [], ['redis']] as const) {
    monitor.setSilentServices(silent)
    await pass(59)
  }
  expect(actions).toEqual([])
  await pass(2)
  expect(actions).toEqual(['kill redis'])
})

it('reports a service that beats without its socket, and restarts it', async () => {
  const { monitor, heartbeats, actions, pass } = createMonitor({ netqd: 7 })
  monitor.setSilentServices(['netqd'])
  for (const beat of ['1', '2']) {
    heartbeats.netqd = beat
    await pass(29)
  }
  expect([actions, monitor.listProblems()]).toEqual([[], ['netqd does not answer on its socket']])
  await pass(3)
  expect(actions).toEqual(['kill netqd', 'start netqd'])
})
