import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { restoreBackup } from '../../../../src/admin/cluster/restore.ts'
import { findWritableServer, pollForMaster } from '../../../../src/admin/core/cluster-poll.ts'
import { writeSetting } from '../../../../src/admin/core/forward-to-master.ts'
import { configuredServer } from '../../../support/server/model/reports.ts'

const order = ['10.0.0.5', '10.0.0.6', '10.0.0.7']
const [MASTER, SELF, OTHER] = order
const LATE = { unreachable: { code: 'no-answer', facts: { server: MASTER, ms: 1200 } } }

function buildReport(ip, redis) {
  const base = configuredServer(ip, order)
  const desired = { order, clusterId: 'x', generation: 1, formed: true }
  return { ...base, desired, redis: { ...base.redis, ...redis } }
}
const replica = (linkUp) => buildReport(SELF, { role: 'replica', follows: MASTER, linkUp })
const lateReplica = { ...replica(true), redis: undefined, redisProblem: 'no response within 0.5 s' }

/** A fake controller, whose first polls lack the master's report. */
function createController(mine, latePolls) {
  const master = { report: buildReport(MASTER, { role: 'master' }) }
  const pollPeers = vi.fn(async () => new Map([[MASTER, latePolls-- > 0 ? LATE : master]]))
  return { report: async () => mine, pollPeers }
}

async function settle(promise) {
  await vi.runAllTimersAsync()
  return promise
}
const findMaster = async (controller) => findWritableServer(await settle(pollForMaster({ controller })))?.ip

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

test.each([
  ['is linked to it', replica(true)],
  ['is late too', lateReplica],
])('a master whose report is late is found if the local Redis %s', async (_, mine) => {
  expect(await findMaster(createController(mine, 3))).toBe(MASTER)
})

test('one poll is enough if it shows the master, or a replica that has lost it', async () => {
  const controllers = [createController(replica(true), 0), createController(replica(false), 1)]
  expect([await findMaster(controllers[0]), await findMaster(controllers[1])]).toEqual([MASTER, undefined])
  for (const { pollPeers } of controllers) expect(pollPeers).toHaveBeenCalledOnce()
})

test('the wait ends if the cts-auth of the master stays silent', async () => {
  expect(await findMaster(createController(replica(true), Infinity))).toBeUndefined()
})

test('a change is saved although the report of the master was late', async () => {
  const peers = { writeSetting: vi.fn(async () => 'saved') }
  const view = async () => ({ self: SELF, formed: true, servers: [{ server: SELF, role: 'replica' }] })
  const deps = { self: SELF, controller: createController(replica(true), 1), peers, view }
  expect(await settle(writeSetting(deps, 'logins', {}))).toBe('saved')
  expect(peers.writeSetting).toHaveBeenCalledWith(MASTER, 'logins', {})
})

/** Returns the code with which a restore is refused. The master is busy with another one, if it is found. */
async function tryRestore(mine, masterAbsentMs, others = []) {
  const report = { ...buildReport(MASTER, { role: 'master', staged: { id: 'other', at: 0 } }), clock: 0 }
  const returnsAt = Date.now() + masterAbsentMs
  const pollPeers = async () => new Map([[MASTER, Date.now() < returnsAt ? LATE : { report }], ...others])
  const local = { redis: () => Promise.reject(new Error('not needed')) }
  const deps = { controller: { report: async () => mine, pollPeers }, local, state: {} }
  const restoring = restoreBackup(deps, { file: '/backup.gz', mode: 'data' }, vi.fn(), () => true)
  return settle(restoring.catch((error) => error.reason.code))
}
const otherReplica = [
  OTHER,
  { report: buildReport(OTHER, { role: 'replica', follows: MASTER, linkUp: false }) },
]

test('a restore waits for a master that stalls for seconds', async () => {
  expect(await tryRestore(replica(true), 8000)).toBe('restore-under-way')
})

test('a restore waits for an election, but not forever', async () => {
  expect(await tryRestore(replica(false), 8000, [otherReplica])).toBe('restore-under-way')
  expect(await tryRestore(replica(false), 20_000, [otherReplica])).toBe('no-master')
})

test('a restore is refused at once if too few servers are left to elect a master', async () => {
  expect(await tryRestore(replica(false), 1)).toBe('no-master')
})
