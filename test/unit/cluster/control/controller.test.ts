import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { SYSTEM_CLOCK } from '../../../../src/base/platform/clock.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { ClusterController } from '../../../../src/cluster/control/controller.ts'
import { ClusterState } from '../../../../src/cluster/peers/cluster-state.ts'
import type { ServerReport } from '../../../../src/protocol/cluster/server-report.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { A, asMaster, B, C, D, healthy, member, ORDER } from '../../../support/server/model/reports.ts'

let root: string
let state: ClusterState
let logged: string[]
/** The executed actions, in order. */
let executed: string[]
/** Determines the outcome of the next actions. */
let onAction: () => Promise<void>
let rounds: number
/** The requests to the peers, in order. */
let requests: string[]
/** The reports that this server sees, its own first. */
let reports: readonly ServerReport[]
let controller: ClusterController

/** A standalone server, with or without a running Redis. */
const standalone = (redis?: ServerReport['redis']) => [member(A, { desired: undefined, redis })]
const standaloneMaster = asMaster({ replicas: [], minReplicas: 0, clusterId: '', generation: 0, servers: [] })

const environment = {
  clock: SYSTEM_CLOCK,
  probePath: async () => undefined,
  createMasterLossDetector: () => ({ isSuspect: false, stop: () => {} }),
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  root = mkdtempSync(join(tmpdir(), 'loop-'))
  state = new ClusterState(resolvePaths(root))
  logged = []
  executed = []
  onAction = async () => {}
  rounds = 0
  requests = []
  reports = standalone()
  const record = (line: string) => void logged.push(line)
  controller = new ClusterController({
    self: A,
    ...environment,
    state,
    peers: {
      async report(ip: string) {
        requests.push(`report ${ip}`)
        return { report: reports.find((report) => report.ip === ip) }
      },
      wakeUp: async (ip: string) => void requests.push(`wake ${ip}`),
    },
    executor: {
      migration: { isPaused: false },
      execute: async (action: { do: string }) => {
        executed.push(action.do)
        await onAction()
      },
    },
    rotator: { recordHolders: () => {}, execute: async () => false },
    log: { info: record, warning: record, error: (line: string) => record(`ERROR: ${line}`) },
    listener: { onObserved: () => {}, onRoundEnd: () => rounds++ },
  } as unknown as ConstructorParameters<typeof ClusterController>[0])
  vi.spyOn(controller, 'report').mockImplementation(async () => reports[0]!)
})
afterEach(async () => {
  await controller.stop()
  vi.useRealTimers()
  rmSync(root, { recursive: true, force: true })
})

const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms)

test('polls quickly after an action, and writes a heartbeat once a second', async () => {
  controller.start()
  await advance(0)
  expect(executed).toEqual(['start-redis'])
  reports = standalone(standaloneMaster)
  await advance(100)
  expect(executed).toEqual(['start-redis', 'apply-settings', 'heartbeat'])
  await advance(10_000)
  expect(executed.slice(3)).toEqual(Array(10).fill('heartbeat'))
  // When idle it polls twice a second, and logs each reason only once.
  expect(rounds).toBe(3 + 20)
  expect(logged).toHaveLength(3)
})

test('logs a failing action once, and logs the recovery', async () => {
  onAction = () => Promise.reject(new Error('the disk is full'))
  controller.start()
  await advance(2000)
  expect(executed.length).toBeGreaterThan(2)
  expect(controller.activity).toEqual(controllerReasons.create('failed', { problem: 'the disk is full' }))
  expect(logged.filter((line) => line === 'start-redis: the disk is full')).toHaveLength(1)
  onAction = async () => {}
  await advance(500)
  expect(controller.activity).toEqual(controller.decision.reason)
  expect(logged.at(-1)).toBe('control loop recovered')
})

test('logs a bug once with its stack and its cause, and keeps running', async () => {
  onAction = () => Promise.reject(new TypeError('x is not a function', { cause: new Error('root cause') }))
  controller.start()
  await advance(2000)
  expect(executed.length).toBeGreaterThan(2)
  expect(logged.filter((line) => line.includes('x is not a function'))).toEqual([
    expect.stringMatching(
      /^ERROR: internal error in the control loop: x is not a function \[at .*controller\.test\.ts.*caused by: root cause/,
    ),
  ])
})

test('wakeUp starts a round at once, even during a round; stop waits for the last round', async () => {
  reports = standalone(standaloneMaster)
  controller.start()
  await advance(100)
  const before = rounds
  controller.wakeUp()
  await advance(0)
  expect(rounds).toBe(before + 1)
  reports = standalone()
  let finishAction = () => {}
  onAction = () => new Promise((resolve) => (finishAction = resolve))
  controller.wakeUp()
  await advance(0)
  expect(executed.at(-1)).toBe('start-redis')
  reports = standalone(standaloneMaster)
  controller.wakeUp()
  onAction = async () => {}
  finishAction()
  await advance(0)
  expect(rounds).toBe(before + 3)

  reports = standalone()
  onAction = () => new Promise((resolve) => (finishAction = resolve))
  controller.wakeUp()
  await advance(0)
  let stopped = false
  const stopping = controller.stop().then(() => {
    stopped = true
  })
  await advance(1000)
  expect(stopped).toBe(false)
  finishAction()
  await stopping
  const last = rounds
  await advance(10_000)
  expect(rounds).toBe(last)
})

test('records the outcome of a local proposal and drops the proposal', async () => {
  state.setDesired({ order: ORDER, clusterId: 'cluster', generation: 1, formed: true })
  const proposal = { id: 'p', order: [A, B, D], base: 1, at: Date.now() }
  state.propose(proposal)
  const healthyReports = healthy(B)(A)
  reports = [
    { ...healthyReports[0], proposal },
    ...healthyReports.slice(1),
    member(D, { desired: undefined }),
  ]
  controller.start()
  await advance(0)
  // The new server is contacted before it is a member.
  expect(controller.candidates()).toContain(D)
  expect(controller.outcome('p')).toBeUndefined()
  const reason = controllerReasons.create('taken-back', { server: C })
  reports = reports.map((report) => (report.ip === B ? { ...report, refusal: { id: 'p', reason } } : report))
  await advance(500)
  expect(controller.outcome('p')).toEqual(reason)
  expect(state.proposal).toBeUndefined()
  expect(logged).toContain(controllerReasons.format(reason))
})

test('polls no peers while the server has candidates but no address yet', async () => {
  const unaddressed = new ClusterController({ ...environment, state } as unknown as ConstructorParameters<
    typeof ClusterController
  >[0])
  vi.spyOn(unaddressed, 'candidates').mockReturnValue(ORDER)
  expect(await unaddressed.pollPeers()).toEqual(new Map())
})

describe('a replica of a healthy cluster', () => {
  let hasHeartbeats: boolean
  const change = (ip: string, changed: (report: ServerReport) => Partial<ServerReport>) => {
    reports = reports.map((report) => (report.ip === ip ? { ...report, ...changed(report) } : report))
  }
  const countPolls = () => requests.filter((request) => request === `report ${B}`).length

  /** Runs the loop until it would rest. */
  async function settle(): Promise<void> {
    state.setDesired({ order: ORDER, clusterId: 'cluster', generation: 1, formed: true })
    reports = healthy(B)(A).map((report) => ({
      ...report,
      doing: controllerReasons.create('replica'),
      redis: { ...report.redis!, markerTime: Date.now() },
    }))
    hasHeartbeats = true
    let markerTime = 0
    vi.mocked(controller.report).mockImplementation(async () => {
      if (hasHeartbeats) markerTime = Date.now() + performance.now()
      return { ...reports[0]!, redis: { ...reports[0]!.redis!, markerTime } }
    })
    controller.start()
    await advance(5000)
    expect(controller.restingView).toBeDefined()
    requests = []
  }

  test('polls its peers only every ten seconds', async () => {
    await settle()
    await advance(30_000)
    expect(countPolls()).toBe(3)
  })

  test('wakes its peers within two seconds of a change of its own', async () => {
    await settle()
    change(A, ({ redis }) => ({ redis: { ...redis!, diskOk: false } }))
    await advance(2000)
    expect(requests).toEqual(expect.arrayContaining([`wake ${B}`, `wake ${C}`]))
    expect(controller.restingView).toBeUndefined()
  })

  test('stops resting when the heartbeats stop', async () => {
    await settle()
    hasHeartbeats = false
    await advance(4000)
    expect(controller.restingView).toBeUndefined()
  })

  test('lets a health probe wait for the poll that follows a long rest', async () => {
    await settle()
    await advance(4000)
    vi.spyOn(controller, 'pollPeers').mockImplementation(
      () => new Promise((resolve) => setTimeout(resolve, 2400, new Map())),
    )
    change(A, ({ redis }) => ({ redis: { ...redis!, diskOk: false } }))
    await advance(2000)
    const onChange = vi.fn()
    const onRenewed = vi.fn()
    controller.changed.subscribe(onChange)
    void controller.renewObservation().then(onRenewed)
    await advance(2400)
    expect(onRenewed).toHaveBeenCalledAfter(onChange)
    vi.mocked(controller.pollPeers).mockRestore()
    await advance(2400)
  })

  test("finds a peer's change whose wake-up was lost", async () => {
    await settle()
    const onChange = vi.fn()
    controller.changed.subscribe(onChange)
    change(C, () => ({ sentinel: undefined }))
    await advance(10_000)
    expect(onChange).toHaveBeenCalledOnce()
    expect(controller.restingView).toBeUndefined()
  })
})
