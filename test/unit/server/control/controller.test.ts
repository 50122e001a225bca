import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { ServerReport } from '../../../../src/model/cluster/report.ts'
import { controllerReasons } from '../../../../src/model/messages/controller-reasons.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { ClusterController } from '../../../../src/server/control/controller.ts'
import { ClusterState } from '../../../../src/server/peers/cluster-state.ts'
import { A, asMaster, B, C, D, healthy, member, ORDER } from '../../../support/server/model/reports.ts'

let root: string
let state: ClusterState
let logged: string[]
/** What was done, in its order. */
let acted: string[]
/** How the next actions go. */
let act: () => Promise<void>
let rounds: number
/** What this server sees: itself first. */
let seen: readonly ServerReport[]
let controller: ClusterController

/** A server that is in no cluster, with a Redis or without. */
const alone = (redis?: ServerReport['redis']) => [member(A, { desired: undefined, redis })]
const lonely = asMaster({ replicas: [], minReplicas: 0, clusterId: '', generation: 0, servers: [] })

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  root = mkdtempSync(join(tmpdir(), 'loop-'))
  state = new ClusterState(resolvePaths(root))
  logged = []
  acted = []
  act = async () => {}
  rounds = 0
  seen = alone()
  const tell = (line: string) => void logged.push(line)
  controller = new ClusterController({
    self: A,
    local: { address: A },
    state,
    peers: { report: async (ip: string) => ({ report: seen.find((one) => one.ip === ip) }) },
    actor: {
      act: async (action: { do: string }) => {
        acted.push(action.do)
        await act()
      },
    },
    log: { info: tell, warning: tell },
    watch: { looked: () => {}, roundEnded: () => rounds++ },
  } as unknown as ConstructorParameters<typeof ClusterController>[0])
  vi.spyOn(controller, 'report').mockImplementation(async () => seen[0]!)
})
afterEach(async () => {
  await controller.stop()
  vi.useRealTimers()
  rmSync(root, { recursive: true, force: true })
})

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms)

test('the loop does what is to be done, looks again soon after it, and marks the copy once a second', async () => {
  controller.start()
  await pass(0)
  expect(acted).toEqual(['start-redis'])
  seen = alone(lonely)
  await pass(100)
  expect(acted).toEqual(['start-redis', 'settle', 'mark'])
  await pass(10_000)
  expect(acted.slice(3)).toEqual(Array(10).fill('mark'))
  // At rest it looks twice a second, and says why it does something once.
  expect(rounds).toBe(3 + 20)
  expect(logged).toHaveLength(3)
})

test('what keeps it from an action is said, once, until that works', async () => {
  act = () => Promise.reject(new Error('the disk is full'))
  controller.start()
  await pass(2000)
  expect(acted.length).toBeGreaterThan(2)
  expect(controller.activity).toEqual(controllerReasons.create('failed', { problem: 'the disk is full' }))
  expect(logged.filter((line) => line === 'start-redis: the disk is full')).toHaveLength(1)
  act = async () => {}
  await pass(500)
  expect(controller.activity).toEqual(controller.decision.reason)
  expect(logged.at(-1)).toBe('that works again')
})

test('who is in a hurry is not waited with, also while a round goes on; after its stop there is none', async () => {
  seen = alone(lonely)
  controller.start()
  await pass(100)
  const before = rounds
  controller.wakeUp()
  await pass(0)
  expect(rounds).toBe(before + 1)
  seen = alone()
  let end = () => {}
  act = () => new Promise((resolve) => (end = resolve))
  controller.wakeUp()
  await pass(0)
  expect(acted.at(-1)).toBe('start-redis')
  seen = alone(lonely)
  controller.wakeUp()
  act = async () => {}
  end()
  await pass(0)
  expect(rounds).toBe(before + 3)

  seen = alone()
  act = () => new Promise((resolve) => (end = resolve))
  controller.wakeUp()
  await pass(0)
  let stopped = false
  const stopping = controller.stop().then(() => {
    stopped = true
  })
  await pass(1000)
  expect(stopped).toBe(false)
  end()
  await stopping
  const last = rounds
  await pass(10_000)
  expect(rounds).toBe(last)
})

test('a change that was asked for here has its end kept, and is asked for no more', async () => {
  state.setDesired({ order: ORDER, clusterId: 'cluster', generation: 1, formed: true })
  const proposal = { id: 'p', order: [A, B, D], base: 1, at: Date.now() }
  state.propose(proposal)
  const reports = healthy(B)(A)
  seen = [{ ...reports[0], proposal }, ...reports.slice(1), member(D, { desired: undefined })]
  controller.start()
  await pass(0)
  // The new server is spoken with before it belongs to the cluster.
  expect(controller.candidates()).toContain(D)
  expect(controller.outcome('p')).toBeUndefined()
  const reason = controllerReasons.create('taken-back', { server: C })
  seen = seen.map((one) => (one.ip === B ? { ...one, refusal: { id: 'p', reason } } : one))
  await pass(500)
  expect(controller.outcome('p')).toEqual(reason)
  expect(state.proposal).toBeUndefined()
  expect(logged).toContain(controllerReasons.format(reason))
})
