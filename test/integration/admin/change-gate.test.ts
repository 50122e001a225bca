import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { acceptRemoval } from '../../../src/admin/change-gate/acceptance.ts'
import { beginChange } from '../../../src/admin/change-gate/begin.ts'
import { endChange } from '../../../src/admin/change-gate/end.ts'
import { type ChangeGateDeps, removeChange } from '../../../src/admin/change-gate/records.ts'
import { ABANDONED_AFTER_MS, type PlannedChange } from '../../../src/protocol/change-gate/change.ts'
import { createChangeRefusal } from '../../../src/protocol/change-gate/requests.ts'
import { acceptanceSetting } from '../../../src/settings/acceptances/schema.ts'
import { changeSetting } from '../../../src/settings/changes/schema.ts'
import { readNamedRecords } from '../../../src/store/settings/read.ts'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { addressTable } from '../../../src/tables/l3/address.ts'
import { buildSampleChange } from '../../support/query/sample-change.ts'
import { startThresholdStore, type ThresholdStore } from '../../support/threshold-store.ts'

const caller = { user: 'alice', mayAccept: true, isConnected: () => true }
const fakeWindows = {
  open: () => Promise.reject(createChangeRefusal('Too many silences')),
  close: async () => {},
}
let store: ThresholdStore
let deps: ChangeGateDeps
let fakeHeartbeat: NodeJS.Timeout
beforeAll(async () => {
  store = await startThresholdStore()
  deps = { ...store.deps, paths: store.paths, windows: fakeWindows }
  const { redis, keys } = store.handle
  fakeHeartbeat = setInterval(() => redis.hset(keys.cluster, 'marker-time', Date.now()).catch(() => {}), 20)
  const leaf = await store.addAgent('leaf01')
  for (const [port, address] of [
    ['swp1', '10.1.1.1/24'],
    ['swp2', '10.1.2.1/24'],
  ]) {
    const row = { address, interface: port, vrf: 'default' }
    await leaf.put('address', formatRowKey(addressTable, row), row)
  }
})
afterAll(() => {
  clearInterval(fakeHeartbeat)
  return store.stop()
})
const getKey = () => store.handle.keys.control(changeSetting.key)
const getAcceptancesKey = () => store.handle.keys.control(acceptanceSetting.key)
beforeEach(async () => void (await store.handle.redis.del(getKey(), getAcceptancesKey())))

const begin = (options = {}) => beginChange(deps, { name: 'work', ...options }, caller)
const save = (change: PlannedChange) => store.handle.redis.hset(getKey(), change.name, JSON.stringify(change))
const listAcceptances = () => readNamedRecords(store.handle, acceptanceSetting)
const list = () => readNamedRecords(store.handle, changeSetting)

it('makes room by dropping the oldest changes that are not in progress', async () => {
  const now = Date.now()
  await save({ ...buildSampleChange(now - 2 * 86_400_000, 'abandoned'), report: undefined })
  await save({ ...buildSampleChange(now - 3_600_000, 'running'), report: undefined })
  for (let i = 1; i <= 198; i++) await save(buildSampleChange(now - i, `old-${i}`))
  for (const name of ['a', 'b']) await begin({ name })
  const names = (await list()).map(({ name }) => name)
  expect([names.length, ...names.slice(0, 2), ...names.slice(-2)]).toEqual([
    200,
    'b',
    'a',
    'old-197',
    'running',
  ])
})

it('reuses the name of a change that passed, but not of one that is open with other options', async () => {
  await save(buildSampleChange(Date.now(), 'work'))
  await begin()
  const changes = await list()
  expect(changes[0]!.report).toBeUndefined()
  await begin()
  await expect(begin({ nodes: 'leaf01' })).rejects.toThrow('with other options')
  expect(await list()).toEqual(changes)
})

it('stores nothing if the silence is refused', async () => {
  await expect(begin({ silence: '1h' })).rejects.toThrow('needs `nodes`')
  await expect(begin({ nodes: 'leaf01', silence: '1h', expect: ['check-bgp'] })).rejects.toThrow(
    'Too many silences',
  )
  expect(await listAcceptances()).toEqual([])
  expect(await list()).toEqual([])
})

it('leaves a change open if the server has no history', async () => {
  const change = { ...buildSampleChange(Date.now(), 'work'), report: undefined }
  await save(change)
  const request = { name: 'work', timeout: '30s', since: change.time / 1000 }
  await expect(endChange(deps, request, caller)).rejects.toThrow(/could not be evaluated: .*history/i)
  expect(await list()).toEqual([change])
})

it('accepts the patterns from the start, until the change is abandoned or deleted', async () => {
  const patterns = ['check-bgp@leaf01', 'link:swp2']
  await begin({ expect: patterns })
  const [change] = await list()
  expect(await listAcceptances()).toMatchObject([
    {
      name: 'change-work',
      until: change.time + ABANDONED_AFTER_MS,
      selector: { expect: patterns, addresses: [{ hostname: 'leaf01', address: '10.1.2.1/24' }] },
    },
  ])
  await removeChange(deps, change)
  expect([await list(), await listAcceptances()]).toEqual([[], []])
})

it('accepts further patterns with the first request to end', async () => {
  await begin({ expect: ['check-bgp'] })
  const reply = await endChange(deps, { name: 'work', expect: ['route:10.1.*'] }, caller)
  expect(reply.state).toBe('settling')
  expect(await begin({ expect: ['check-bgp'] })).toMatchObject([{ code: 'change-already-open' }])
  expect(await listAcceptances()).toMatchObject([{ selector: { expect: ['check-bgp', 'route:10.1.*'] } }])
})

it('accepts nothing for a caller who may not', async () => {
  const token = { ...caller, mayAccept: false }
  await beginChange(deps, { name: 'work', expect: ['check-bgp'] }, token)
  await endChange(deps, { name: 'work', expect: ['check-ospf'] }, token)
  expect(await list()).toMatchObject([{ expect: ['check-bgp'] }])
  expect(await listAcceptances()).toEqual([])
})

it("does not accept that caller's patterns when an operator ends the change", async () => {
  await beginChange(deps, { name: 'work', expect: ['check-bgp', 'route'] }, { ...caller, mayAccept: false })
  await endChange(deps, { name: 'work' }, caller)
  expect(await listAcceptances()).toEqual([])
  await endChange(deps, { name: 'work', expect: ['route'] }, caller)
  await endChange(deps, { name: 'work' }, caller)
  expect(await listAcceptances()).toMatchObject([{ selector: { expect: ['route'] } }])
  expect(await list()).toMatchObject([{ expect: ['check-bgp', 'route'] }])
})

it('accepts only the acceptable removals when a change is ended again', async () => {
  await save({
    ...buildSampleChange(Date.now() - 1000, 'work'),
    expect: ['route:10.1.*', 'bgp'],
    acceptable: ['bgp'],
  })
  await endChange(deps, { name: 'work', again: true }, caller)
  expect(await listAcceptances()).toMatchObject([{ selector: { expect: ['bgp'] } }])
})

it('leaves a suppression of the same name alone', async () => {
  const suppression = {
    name: 'change-work',
    created: 1,
    by: 'bob',
    selector: { kind: 'pattern', check: 'ntp' },
  }
  await store.handle.redis.hset(getAcceptancesKey(), suppression.name, JSON.stringify(suppression))
  await begin({ expect: ['check-bgp'] })
  expect((await listAcceptances()).map(({ name }) => name)).toEqual(['change-work', 'change-work.2'])
  await removeChange(deps, (await list())[0])
  expect(await listAcceptances()).toEqual([suppression])
})

it('keeps the removed rows when an end is repeated long after its edit of the baseline failed', async () => {
  await begin({ expect: ['link:swp2'] })
  const [change] = await list()
  const removal = { expect: ['link:swp2'], rows: [{ hostname: 'leaf01', table: 'link', key: 'swp2' }] }
  // Another server than the master, so that the edit of the baseline goes to a fake peer.
  const self = '10.0.0.7'
  const end = (time: number, editBaseline: () => Promise<object>, ended = change) =>
    acceptRemoval({ ...deps, self, peers: { ...deps.peers, editBaseline } }, ended, removal, {
      user: 'alice',
      time,
    })
  const listRemovals = async () => (await listAcceptances()).filter(({ name }) => name.startsWith('removal'))
  await expect(end(change.time + 1, async () => ({ problem: 'busy' }))).rejects.toThrow('busy')
  const [first] = await listRemovals()
  const aged = { ...first, created: first.created - 60_000 }
  await store.handle.redis.hset(getAcceptancesKey(), first.name, JSON.stringify(aged))
  const time = change.time + 2
  await end(time, async () => ({ acceptedCount: 0 }))
  const expected = [{ name: 'removal-work', selector: { ...removal, time } }]
  expect(await listRemovals()).toMatchObject(expected)
  // Once that is reported, `again` has nothing to add.
  await end(time + 1, async () => ({ acceptedCount: 0 }), {
    ...change,
    report: buildSampleChange(time).report,
  })
  expect(await listRemovals()).toMatchObject(expected)
})
