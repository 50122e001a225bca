import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { resolvePaths } from '../../../../../src/base/platform/paths.ts'
import { ActionExecutor } from '../../../../../src/cluster/control/act/executor.ts'
import { ClusterState } from '../../../../../src/cluster/peers/cluster-state.ts'
import { controllerReasons } from '../../../../../src/protocol/messages/controller-reasons.ts'
import { A, B, C, healthy, ORDER, view } from '../../../../support/server/model/reports.ts'

let root: string
let calls: string[]
let state: ClusterState
/** The fake Redis's reply to each command. */
let replies: Record<string, unknown>
/** The peers that grant their vote. */
let voters: readonly string[]
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'act-'))
  calls = []
  replies = { WAIT: 1 }
  voters = []
  state = new ClusterState(resolvePaths(root))
  state.setDesired({ order: ORDER, clusterId: 'c', generation: 1, formed: true })
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

/** An executor for server A, on a fake Redis that records its commands. */
function createExecutor(): ActionExecutor {
  const redis = {
    call: async (...args: unknown[]) => {
      calls.push(args.join(' '))
      return replies[args.join(' ')] ?? replies[String(args[0])]
    },
    publish: async () => void calls.push('PUBLISH'),
  }
  return new ActionExecutor({
    paths: resolvePaths(root),
    address: A,
    state,
    local: { redis: async () => redis, sentinel: async () => redis },
    peers: {
      vote: async (ip: string) => voters.includes(ip),
      requestFollow: async (ip: string, epoch: number) => void calls.push(`${ip} follows in ${epoch}`),
      wakeUp: async () => {},
    },
    clock: { setTimer: (_: number, callback: () => void) => callback() },
    files: { updatePeerCaBundle: () => false },
    relay: { close: () => {} },
    outdated: ['redis'],
    log: { info: () => {}, warning: () => {}, error: () => {} },
  } as unknown as ConstructorParameters<typeof ActionExecutor>[0])
}
const healthyView = view(healthy(A)(A))

test('records a rejected proposal with its reason', async () => {
  const executor = createExecutor()
  const reason = controllerReasons.create('taken-back', { server: B })
  await executor.execute({ do: 'refuse', id: 'p', reason }, healthyView)
  expect(executor.refusal).toEqual({ id: 'p', reason })
  expect([...executor.outdated]).toEqual(['redis'])
})

describe('a promotion', () => {
  test('requires a majority of votes', async () => {
    await expect(createExecutor().execute({ do: 'promote', epoch: 7 }, healthyView)).rejects.toThrow(
      '1 of the 2 votes required for epoch 7',
    )
    expect(calls).toEqual([])
    voters = [C]
    await createExecutor().execute({ do: 'promote', epoch: 7 }, healthyView)
    expect(calls).toEqual(['REPLICAOF NO ONE'])
  })

  test('fails if this server has voted for another candidate', async () => {
    expect(state.voteFor(8, B)).toBe(true)
    voters = [B, C]
    await expect(createExecutor().execute({ do: 'promote', epoch: 8 }, healthyView)).rejects.toThrow(
      'has already voted for another',
    )
    expect(calls).toEqual([])
  })
})

describe('a take-over', () => {
  test("asks the peers to follow after their Sentinels are told, and before this server's is", async () => {
    voters = [C]
    replies = { 'SENTINEL SENTINELS netq': [['ip', C, 'port', '26379']] }
    await createExecutor().execute({ do: 'take-over', epoch: 7 }, healthyView)
    expect(calls.filter((call) => !call.startsWith('SENTINEL'))).toEqual([
      'REPLICAOF NO ONE',
      'PUBLISH',
      `${B} follows in 7`,
      `${C} follows in 7`,
      'PUBLISH',
    ])
  })

  const follow = ({ votedFor = B, epoch = 7, role = 'slave', monitored = B }) => {
    state.voteFor(epoch, votedFor)
    replies = { ROLE: [role], SENTINEL: ['ip', monitored] }
    return createExecutor().followElected(B, 7)
  }

  test('is followed at once by the replica that voted for it', async () => {
    await follow({})
    expect(calls.at(-1)).toBe(`REPLICAOF ${B} 6379`)
  })

  test.each([
    ['voted for another candidate', { votedFor: C }, 'last vote was not for'],
    ['has voted again since', { epoch: 8 }, 'last vote was not for'],
    ['is a master', { role: 'master' }, 'not a replica'],
    ['has a Sentinel that names another master', { monitored: C }, 'does not monitor'],
  ])('is not followed by a server that %s', async (_, facts, reason) => {
    await expect(follow(facts)).rejects.toThrow(reason)
    expect(calls.join()).not.toContain('REPLICAOF')
  })
})

describe('a requested failover', () => {
  const requestFailover = (master: string, epoch: number) => {
    replies = { SENTINEL: ['ip', master, 'config-epoch', '4'] }
    return createExecutor().failover(B, epoch)
  }

  test('uses an epoch above the highest that the requester has seen', async () => {
    await requestFailover(B, 4)
    expect(calls).toEqual(['SENTINEL MASTER netq', 'SENTINEL FAILOVER netq'])
    calls = []
    await requestFailover(B, 6)
    expect(calls[2]).toMatch(new RegExp(`^SENTINEL IS-MASTER-DOWN-BY-ADDR ${B} \\d+ 6 `))
    expect(calls[3]).toBe('SENTINEL FAILOVER netq')
  })

  test('is rejected if the Sentinel already monitors a different master', async () => {
    await expect(requestFailover(C, 6)).rejects.toThrow(`the local Sentinel monitors ${C}, not ${B}`)
    expect(calls).toEqual(['SENTINEL MASTER netq'])
  })
})

describe('a new server list', () => {
  const commit = { do: 'commit', order: [B, A, C], generation: 2 } as const

  test('takes effect once a replica has it', async () => {
    await createExecutor().execute(commit, healthyView)
    expect(calls[0]).toMatch(/^FCALL netq_cluster 0 c 2 /)
    expect(state.desired).toMatchObject({ order: [B, A, C], generation: 2 })
  })

  test("does not take effect without a replica's acknowledgment", async () => {
    replies = { WAIT: 0 }
    await expect(createExecutor().execute(commit, healthyView)).rejects.toThrow(
      'no replica has acknowledged the new server list yet',
    )
    expect(state.desired).toMatchObject({ order: ORDER, generation: 1 })
  })
})
