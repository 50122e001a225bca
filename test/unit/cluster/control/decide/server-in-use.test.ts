import { describe, expect, test } from 'vitest'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import { listJoiningServers } from '../../../../../src/cluster/control/decide/proposal-outcome.ts'
import { findListRefusal } from '../../../../../src/cluster/control/decide/server-in-use.ts'
import type { RedisReport, ServerReport } from '../../../../../src/protocol/cluster/server-report.ts'
import { controllerReasons } from '../../../../../src/protocol/messages/controller-reasons.ts'
import {
  A,
  asMaster,
  B,
  C,
  CLUSTER,
  configuredServer,
  D,
  healthy,
  member,
  ORDER,
  view,
} from '../../../../support/server/model/reports.ts'

const HOSTS = { monitored: { hosts: 2, devices: 0 } }
const DEVICES = { monitored: { hosts: 0, devices: 1 } }
const PAGER = { channels: ['pager'] }

function waiting(ip: string, store: Partial<RedisReport> = {}, order = ORDER): ServerReport {
  const report = configuredServer(ip, order)
  return { ...report, redis: { ...report.redis!, ...store } }
}

function decide(...reports: [ServerReport, ...ServerReport[]]): string {
  const { action, reason } = decideNextAction(view(reports))
  return `${action.do} ${reason.code}`
}

describe('a new cluster', () => {
  test.each([
    ['hosts', HOSTS],
    ['devices', DEVICES],
    ['a channel of its own', PAGER],
  ])('does not form if a later server has %s, and all three say so', (_, store) => {
    const a = waiting(A)
    const b = waiting(B)
    const c = waiting(C, store)
    expect([decide(a, b, c), decide(b, a, c), decide(c, a, b)]).toEqual(
      Array(3).fill('heartbeat server-in-use'),
    )
    expect(findListRefusal(ORDER, a, [a, b, c])?.facts).toMatchObject({ server: C, order: [C, A, B] })
  })

  test('forms if only the first is in use, and the others have copies of its channels', () => {
    const first = waiting(A, { ...HOSTS, channels: ['chat', 'pager'] })
    expect(decide(first, waiting(B, PAGER), waiting(C, PAGER))).toBe('form forming')
  })

  test('waits until the stores have been read', () => {
    const unread = configuredServer(B, ORDER, { redis: undefined })
    expect(decide(waiting(A), unread, waiting(C))).toBe('heartbeat store-unread')
  })

  test('has no right order if two servers are in use', () => {
    const reports = [waiting(A, DEVICES), waiting(B, HOSTS), waiting(C)]
    const text = controllerReasons.format(findListRefusal(ORDER, reports[0]!, reports)!)
    expect(text).toMatch(`${B} is in use`)
    expect(text).toMatch("netq decommission '*' yes")
    expect(text).not.toMatch('add server')
  })

  test('is refused by a server with hosts before any other responds, but not for its channels', () => {
    const refuse = (mine: ServerReport) => findListRefusal(ORDER, mine, [mine])
    expect(controllerReasons.format(refuse(waiting(B, HOSTS))!)).toMatch(`add server ${B} ${A} ${C}`)
    expect(refuse(waiting(B, PAGER))).toBeUndefined()
  })

  test('does not replace the data that a dissolved cluster has left on its master', () => {
    const left = { clusterId: CLUSTER, generation: 2, order: [B] }
    const survivor = { ...waiting(B, { ...HOSTS, clusterId: CLUSTER }), left }
    const returning = member(C)
    expect(decide({ ...waiting(A), left }, survivor, waiting(C))).toBe('heartbeat server-in-use')
    expect(findListRefusal(ORDER, survivor, [survivor, returning])?.facts).toMatchObject({ server: B })
    expect(decide(survivor, returning)).not.toMatch('join')
  })
})

describe('an existing cluster', () => {
  const master = member(C, { redis: asMaster(PAGER) })

  test.each([A, B])('is not joined by %s while that is in use', (ip) => {
    expect(decide(waiting(ip, HOSTS), master)).toBe('heartbeat server-in-use')
    expect(decide(waiting(ip, { channels: ['chat'] }), master)).toBe('heartbeat server-in-use')
    expect(decide(waiting(ip, PAGER), master)).toBe('join joining')
  })

  test('is not joined before the local store has been read', () => {
    expect(decide(configuredServer(B, ORDER, { redis: undefined }), master)).toBe('start-redis alone-stopped')
    const loading = asMaster({ loading: true, clusterId: '' })
    expect(decide(configuredServer(B, ORDER, { redis: loading }), master)).toBe('nothing redis-loading')
  })

  test('is rejoined by a member that has lost its list or its secrets, and holds a copy', () => {
    const withoutList = waiting(A, { ...HOSTS, clusterId: CLUSTER })
    const withoutSecrets = member(B, { desired: { ...master.desired!, formed: false } })
    expect([decide(withoutList, master), decide(withoutSecrets, master)]).toEqual(
      Array(2).fill('join joining'),
    )
    expect(findListRefusal([B, A, C], withoutList, [withoutList])).toBeUndefined()
  })

  test("is not joined with another cluster's copy", () => {
    expect(decide(waiting(B, { ...HOSTS, clusterId: 'other' }), master)).toBe('nothing server-in-use')
  })

  test('keeps its list while the replacement is in use', () => {
    const order = [A, B, D]
    const [a, ...replicas] = healthy(A)(A)
    const proposing = { ...a, proposal: { id: 'p', order, base: 1, at: 0 } }
    const inUse = waiting(D, HOSTS, order)
    expect(listJoiningServers([proposing, inUse], ORDER)).toEqual([])
    expect(listJoiningServers([proposing, waiting(D, {}, order)], ORDER)).toEqual([D])
    expect(decide(proposing, ...replicas, inUse)).toBe('heartbeat server-in-use')
  })
})
