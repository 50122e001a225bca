import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { type AdminApiDeps, createAdminApi } from '../../../../src/admin/admin-server.ts'
import { cancelPendingChanges } from '../../../../src/admin/cluster/cancel-changes.ts'
import { resetClusterSentinels } from '../../../../src/admin/cluster/reset-cluster.ts'
import { stepDownAsMaster } from '../../../../src/admin/cluster/step-down.ts'
import { ProgressReporter } from '../../../../src/admin/core/progress.ts'
import { postToDaemon } from '../../../../src/cli/core/http-client.ts'
import { EXIT_LINE_PREFIX } from '../../../../src/protocol/cluster/local-api.ts'
import type { ServerReport } from '../../../../src/protocol/cluster/server-report.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../../../src/protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../../../src/protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../../../src/protocol/messages/progress.ts'
import { unreachableReasons } from '../../../../src/protocol/messages/unreachable-reasons.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  freeTextReason,
  healthy,
  member,
  ORDER,
  online,
  sentinel,
} from '../../../support/server/model/reports.ts'

/** Fake cts-auth dependencies that see exactly these reports. */
function createDeps(reports: readonly ServerReport[]): AdminApiDeps {
  const [localReport, ...others] = reports
  const peers = new Map(others.map((report) => [report.ip, { report }]))
  return {
    self: A,
    address: A,
    controller: {
      report: async () => localReport,
      pollPeers: async () => peers,
      wakeUp: () => {},
      cancel: () => {},
      activity: freeTextReason('its work'),
    },
    state: { desired: localReport!.desired },
    peers: { wakeUp: async () => {} },
    renewSentinel: async () => {},
  } as unknown as AdminApiDeps
}

const working = {
  [A]: { redis: asMaster(), sentinel: sentinel(A) },
  [B]: { redis: following(A), sentinel: sentinel(A) },
  [C]: { redis: following(A), sentinel: sentinel(A) },
}
const cluster = () => createDeps(healthy(A, working)(A))

describe('timeouts, with a fake clock', () => {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] })
  })
  afterEach(() => {
    vi.useRealTimers()
  })

  /** Runs a command for one simulated minute, and returns its exit status and output. */
  async function runToEnd(command: (emit: EmitProgress) => Promise<number>) {
    const output: string[] = []
    const exit = command((step) => output.push(progressSteps.format(step)))
    await vi.advanceTimersByTimeAsync(60_000)
    return { exit: await exit, said: output.join('\n') }
  }

  test('a waiting command prints the reason, then the elapsed time every 10 s', async () => {
    const output: string[] = []
    const progress = new ProgressReporter((step) => output.push(progressSteps.format(step)))
    const reason = unreachableReasons.create('not-running', { server: C })
    const doing = controllerReasons.create('waiting-for-server', { server: C, why: reason })
    for (let second = 0; second < 25; second++) {
      progress.reportMasterActivity(healthy(A, { [A]: { ...working[A], doing } })(A))
      await vi.advanceTimersByTimeAsync(1000)
    }
    const waits = `  ${A}: waiting for ${C}: cts-auth on ${C} is not running`
    expect(output).toEqual([waits, `${waits} (10 s so far)`, `${waits} (20 s so far)`])
  })

  test('step-down is indeterminate if the successor is not promoted in time', async () => {
    const { exit, said: output } = await runToEnd((emit) => stepDownAsMaster(cluster(), emit))
    expect(output).toContain(`${B} did not become the master within 12 s`)
    expect(exit).toBe(EXIT_STATUS.indeterminate)
  })

  test('reset-cluster is indeterminate if a restarted Sentinel does not discover the others', async () => {
    const isolated = { ...working, [A]: { ...working[A], sentinel: sentinel(A, { others: 1 }) } }
    const { exit, said: output } = await runToEnd((emit) =>
      resetClusterSentinels(createDeps(healthy(A, isolated)(A)), true, emit),
    )
    expect(output).toContain(`The Sentinel on ${A} did not discover the other Sentinels within 15 s`)
    expect(exit).toBe(EXIT_STATUS.indeterminate)
  })

  test('cancel is indeterminate if the origin server does not confirm', async () => {
    const proposal = { id: 'x', order: [C, A, B], base: 1, at: 0 }
    const reports = healthy(A, { ...working, [B]: { ...working[B], proposal } })(A)
    const deps = createDeps(reports)
    const peers = { cancel: async () => Promise.reject(new Error('no answer within 1.2 s')) }
    const { exit, said: output } = await runToEnd((emit) =>
      cancelPendingChanges({ ...deps, peers } as never, emit),
    )
    expect(output).toContain(`${B} has not confirmed the cancellation: no answer within 1.2 s`)
    expect(exit).toBe(EXIT_STATUS.indeterminate)
  })
})

test('step-down and reset fail on a standalone server, and step-down succeeds on a replica', async () => {
  const single = createDeps([member(A, { desired: undefined, redis: asMaster({ replicas: [] }) })])
  expect(await stepDownAsMaster(single, () => {})).toBe(EXIT_STATUS.negative)
  expect(await resetClusterSentinels(single, true, () => {})).toBe(EXIT_STATUS.negative)
  const replica = createDeps([
    member(A, { redis: following(B) }),
    member(B, { redis: asMaster({ replicas: online(A, C) }) }),
  ])
  expect(await stepDownAsMaster(replica, () => {})).toBe(EXIT_STATUS.success)
  expect(replica.state.desired?.order).toEqual(ORDER)
})

describe('an operation that throws', () => {
  const log = { error: vi.fn<(message: string) => void>() }
  let directory: string
  beforeEach(() => {
    log.error.mockClear()
    directory = mkdtempSync(join(tmpdir(), 'exit-'))
  })
  afterEach(() => rmSync(directory, { recursive: true, force: true }))

  /** Returns the response to `step-down` when polling the cluster throws `error`. */
  async function requestStepDown(error: Error, body = {}): Promise<string> {
    const deps = cluster()
    Object.assign(deps.controller, { report: async () => Promise.reject(error) })
    const api = createAdminApi({ ...deps, log } as unknown as AdminApiDeps)
    const socket = join(directory, 'socket')
    await api.listen({ path: socket })
    try {
      let text = ''
      for await (const part of (await postToDaemon(socket, '/v1/step-down', body, 5000)).body) text += part
      return text
    } finally {
      await api.close()
    }
  }

  test('reports a failure, and that the outcome is unknown', async () => {
    expect(await requestStepDown(new Error('Redis closed the connection'))).toBe(
      `Redis closed the connection.\nThe change may or may not have been applied. To check: netq config ts show server\n${EXIT_LINE_PREFIX}2\n`,
    )
  })

  test('logs a bug with its stack, but not an outage', async () => {
    await requestStepDown(new Error('Redis closed the connection'))
    expect(log.error).not.toHaveBeenCalled()
    const output = await requestStepDown(new TypeError('x is not a function'))
    expect(output).toMatch(new RegExp(`^Internal error in netq\\..*${EXIT_LINE_PREFIX}2\n$`, 's'))
    expect(log.error).toHaveBeenCalledExactlyOnceWith(
      expect.stringMatching(/x is not a function.*exit\.test\.ts/),
    )
  })

  test('logs a bug that caused an ApiError', async () => {
    const cause = new TypeError('x is not a function')
    const error = new ApiError(apiErrors.create('not-restored', { problem: 'It failed' }), { cause })
    expect(await requestStepDown(error)).toContain('Nothing was changed')
    expect(log.error).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/caused by: x is not a function/))
  })

  test('prints each step and the exit status as a JSON line if JSON is requested', async () => {
    const lines = (await requestStepDown(new Error('Redis closed the connection'), { json: true })).split(
      '\n',
    )
    expect(lines.slice(0, 3).map((line) => JSON.parse(line))).toEqual([
      {
        code: 'failed',
        facts: { problem: 'Redis closed the connection' },
        sentence: 'Redis closed the connection.',
      },
      { code: 'not-known', facts: {}, sentence: progressSteps.format(progressSteps.create('not-known')) },
      { exit: EXIT_STATUS.indeterminate },
    ])
    expect(lines[3]).toBe(`${EXIT_LINE_PREFIX}2`)
  })

  test('reports an ApiError, and that nothing was changed', async () => {
    expect(await requestStepDown(new ApiError(apiErrors.create('change-under-way')))).toBe(
      `Another change is in progress on this server. Nothing was changed.\n${EXIT_LINE_PREFIX}1\n`,
    )
  })
})
