import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { post } from '../../../../../src/cli/core/http-client.ts'
import type { ServerReport } from '../../../../../src/model/cluster/report.ts'
import { controllerReasons } from '../../../../../src/model/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../../../../src/model/messages/errors.ts'
import { EXIT } from '../../../../../src/model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../../../src/model/messages/progress.ts'
import { unreachableReasons } from '../../../../../src/model/messages/unreachable.ts'
import { EXIT_LINE_PREFIX } from '../../../../../src/model/protocol/local-api.ts'
import { cancelPendingChanges } from '../../../../../src/server/api/cluster/cancel.ts'
import { resetCluster } from '../../../../../src/server/api/cluster/reset.ts'
import { stepDown } from '../../../../../src/server/api/cluster/step-down.ts'
import { ProgressReporter } from '../../../../../src/server/api/core/progress.ts'
import { type AdminApiDeps, createAdminApi } from '../../../../../src/server/api/routes.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  healthy,
  member,
  ORDER,
  online,
  said,
  sentinel,
} from '../../../../support/server/model/reports.ts'

/** A server that sees just this; it stands for cts-auth, whose commands are asked here how they end. */
function seeing(reports: readonly ServerReport[]): AdminApiDeps {
  const [mine, ...others] = reports
  const peers = new Map(others.map((report) => [report.ip, { report }]))
  return {
    self: A,
    address: A,
    controller: {
      report: async () => mine,
      askPeers: async () => peers,
      hurry: () => {},
      cancel: () => {},
      doing: said('its work'),
    },
    state: { desired: mine!.desired },
    peers: { hurry: async () => {} },
    renewSentinel: async () => {},
  } as unknown as AdminApiDeps
}

const working = {
  [A]: { redis: asMaster(), sentinel: sentinel(A) },
  [B]: { redis: following(A), sentinel: sentinel(A) },
  [C]: { redis: following(A), sentinel: sentinel(A) },
}
const cluster = () => seeing(healthy(A, working)(A))

describe('how long nothing happens is by the clock of the test', () => {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] })
  })
  afterEach(() => {
    vi.useRealTimers()
  })

  /** How a command ends that is given a minute. */
  async function ended(command: (say: EmitProgress) => Promise<number>) {
    const said: string[] = []
    const exit = command((step) => said.push(progressSteps.format(step)))
    await vi.advanceTimersByTimeAsync(60_000)
    return { exit: await exit, said: said.join('\n') }
  }

  test('a command that waits says for what, and every 10 s for how long already', async () => {
    const said: string[] = []
    const telling = new ProgressReporter((step) => said.push(progressSteps.format(step)))
    const why = unreachableReasons.create('not-running', { server: C })
    const doing = controllerReasons.create('waiting-for-server', { server: C, why })
    for (let second = 0; second < 25; second++) {
      telling.reportMasterActivity(healthy(A, { [A]: { ...working[A], doing } })(A))
      await vi.advanceTimersByTimeAsync(1000)
    }
    const waits = `  ${A}: waiting for ${C}: cts-auth on ${C} is not running`
    expect(said).toEqual([waits, `${waits} (10 s so far)`, `${waits} (20 s so far)`])
  })

  test('a master whose successor does not take over in time: not known', async () => {
    const { exit, said } = await ended((say) => stepDown(cluster(), say))
    expect(said).toContain(`${B} did not take over within 12 s`)
    expect(exit).toBe(EXIT.indeterminate)
  })

  test('a Sentinel that was renewed and does not know the others: not known', async () => {
    const lonely = { ...working, [A]: { ...working[A], sentinel: sentinel(A, { others: 1 }) } }
    const { exit, said } = await ended((say) => resetCluster(seeing(healthy(A, lonely)(A)), true, say))
    expect(said).toContain(`The Sentinel of ${A} does not know the others within 15 s`)
    expect(exit).toBe(EXIT.indeterminate)
  })

  test('a change that another server does not confirm to take back: not known', async () => {
    const proposal = { id: 'x', order: [C, A, B], base: 1, at: 0 }
    const asked = healthy(A, { ...working, [B]: { ...working[B], proposal } })(A)
    const parts = seeing(asked)
    const peers = { cancel: async () => Promise.reject(new Error('no answer within 1.2 s')) }
    const { exit, said } = await ended((say) => cancelPendingChanges({ ...parts, peers } as never, say))
    expect(said).toContain(`${B} has not confirmed that it is taken back: no answer within 1.2 s`)
    expect(exit).toBe(EXIT.indeterminate)
  })
})

test('what is refused, or there is nothing to do for, ends as it should', async () => {
  const single = seeing([member(A, { desired: undefined, redis: asMaster({ replicas: [] }) })])
  expect(await stepDown(single, () => {})).toBe(EXIT.negative)
  expect(await resetCluster(single, true, () => {})).toBe(EXIT.negative)
  const replica = seeing([
    member(A, { redis: following(B) }),
    member(B, { redis: asMaster({ replicas: online(A, C) }) }),
  ])
  expect(await stepDown(replica, () => {})).toBe(EXIT.success)
  expect(replica.state.desired?.order).toEqual(ORDER)
})

describe('an operation that throws', () => {
  let folder: string
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'exit-'))
  })
  afterEach(() => rmSync(folder, { recursive: true, force: true }))

  /** The answer to `step-down` whose look at the servers throws this. */
  async function answer(error: Error, body = {}): Promise<string> {
    const parts = cluster()
    Object.assign(parts.controller, { report: async () => Promise.reject(error) })
    const api = createAdminApi(parts)
    const socket = join(folder, 'socket')
    await api.listen({ path: socket })
    try {
      let text = ''
      for await (const part of (await post(socket, '/v1/step-down', body, 5000)).body) text += part
      return text
    } finally {
      await api.close()
    }
  }

  test('by a fault: it is not known whether anything was changed, and that is said', async () => {
    expect(await answer(new Error('Redis hung up'))).toBe(
      `Redis hung up.\nIt is not known whether anything was changed; look with: netq config ts show server\n${EXIT_LINE_PREFIX}2\n`,
    )
  })

  test('each step is a line of JSON for who asks for that, and so is the exit status', async () => {
    const lines = (await answer(new Error('Redis hung up'), { json: true })).split('\n')
    expect(lines.slice(0, 3).map((line) => JSON.parse(line))).toEqual([
      { code: 'failed', facts: { problem: 'Redis hung up' }, sentence: 'Redis hung up.' },
      { code: 'not-known', facts: {}, sentence: progressSteps.format(progressSteps.create('not-known')) },
      { exit: EXIT.indeterminate },
    ])
    expect(lines[3]).toBe(`${EXIT_LINE_PREFIX}2`)
  })

  test('by a refusal: no, and nothing was changed', async () => {
    expect(await answer(new ApiError(apiErrors.create('change-under-way')))).toBe(
      `Another change is under way on this server. Nothing was changed.\n${EXIT_LINE_PREFIX}1\n`,
    )
  })
})
