import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { controllerReasons } from '../../../../../src/model/messages/controller-reasons.ts'
import { resolvePaths } from '../../../../../src/platform/paths.ts'
import { ActionExecutor } from '../../../../../src/server/control/act/executor.ts'
import { ClusterState } from '../../../../../src/server/peers/cluster-state.ts'
import { A, B, C, healthy, ORDER, view } from '../../../../support/server/model/reports.ts'

let root: string
let calls: string[]
let state: ClusterState
/** What the Redis here answers to the command of this name. */
let answers: Record<string, unknown>
/** Who gives its vote. */
let voters: readonly string[]
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'act-'))
  calls = []
  answers = { WAIT: 1 }
  voters = []
  state = new ClusterState(resolvePaths(root))
  state.setDesired({ order: ORDER, clusterId: 'c', generation: 1, formed: true })
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

/** The hands of the server A, on a Redis that writes down what it is told. */
function actor(): ActionExecutor {
  const redis = {
    call: async (...words: unknown[]) => {
      calls.push(words.join(' '))
      return answers[String(words[0])]
    },
  }
  return new ActionExecutor({
    paths: resolvePaths(root),
    address: A,
    state,
    local: { redis: async () => redis, sentinel: async () => redis },
    peers: { vote: async (ip: string) => voters.includes(ip) },
    outdated: ['redis'],
    log: { info: () => {}, warning: () => {}, error: () => {} },
  } as unknown as ConstructorParameters<typeof ActionExecutor>[0])
}
const seen = view(healthy(A)(A))

test('what is refused is kept, with its reason', async () => {
  const hands = actor()
  const reason = controllerReasons.create('taken-back', { server: B })
  await hands.execute({ do: 'refuse', id: 'p', reason }, seen)
  expect(hands.refusal).toEqual({ id: 'p', reason })
  expect([...hands.outdated]).toEqual(['redis'])
})

describe('a promotion', () => {
  test('takes a majority of votes, and without one nothing is done', async () => {
    await expect(actor().execute({ do: 'promote', epoch: 7 }, seen)).rejects.toThrow(
      '1 of 2 votes for epoch 7',
    )
    expect(calls).toEqual([])
    voters = [C]
    await actor().execute({ do: 'promote', epoch: 7 }, seen)
    expect(calls).toEqual(['REPLICAOF NO ONE'])
  })

  test('is not for who has voted for another', async () => {
    expect(state.voteFor(8, B)).toBe(true)
    voters = [B, C]
    await expect(actor().execute({ do: 'promote', epoch: 8 }, seen)).rejects.toThrow('has voted for another')
    expect(calls).toEqual([])
  })
})

describe('a failover that is asked for', () => {
  const asked = (master: string, epoch: number) => {
    answers = { SENTINEL: ['ip', master, 'config-epoch', '4'] }
    return actor().failover(B, epoch)
  }

  test('is in an epoch above the newest that the asker has seen', async () => {
    await asked(B, 4)
    expect(calls).toEqual(['SENTINEL MASTER netq', 'SENTINEL FAILOVER netq'])
    calls = []
    await asked(B, 6)
    expect(calls[2]).toMatch(new RegExp(`^SENTINEL IS-MASTER-DOWN-BY-ADDR ${B} \\d+ 6 `))
    expect(calls[3]).toBe('SENTINEL FAILOVER netq')
  })

  test('is refused where the Sentinel watches another master already', async () => {
    await expect(asked(C, 6)).rejects.toThrow(`the Sentinel here does not name ${B} but ${C}`)
    expect(calls).toEqual(['SENTINEL MASTER netq'])
  })
})

describe('a new list', () => {
  const commit = { do: 'commit', order: [B, A, C], generation: 2 } as const

  test('counts once a replica has it', async () => {
    await actor().execute(commit, seen)
    expect(calls[0]).toMatch(/^FCALL netq_cluster 0 c 2 /)
    expect(state.desired).toMatchObject({ order: [B, A, C], generation: 2 })
  })

  test('does not count while none has confirmed it', async () => {
    answers = { WAIT: 0 }
    await expect(actor().execute(commit, seen)).rejects.toThrow('no replica confirmed the new list yet')
    expect(state.desired).toMatchObject({ order: ORDER, generation: 1 })
  })
})
