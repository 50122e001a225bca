import { afterEach, beforeEach, expect, test } from 'vitest'
import { ProbeAssigner } from '../../../../src/cluster/probes/assigner.ts'
import { type AssignedPair, splitAssignment } from '../../../../src/protocol/agent/probe-assignment.ts'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { IngestSession } from '../../../../src/store/ingest/session.ts'
import { removeHosts } from '../../../../src/store/settings/remove-hosts.ts'
import { AGENT_SECRET, acceptHost } from '../../../support/acceptance.ts'
import { agent } from '../../../support/query/fake-reader.ts'
import { startStore } from '../../../support/redis.ts'
import { setScalar } from '../../../support/setting-edits.ts'

// The agents are only sessions with the store, so nothing is probed.

const MINUTE_MS = 60_000
let store: Awaited<ReturnType<typeof startStore>>
let assigner: ProbeAssigner
const createAssigner = () =>
  new ProbeAssigner(async () => ({ redis: store.admin, keys: buildStoreKeys(store.secrets.prefix) }))
beforeEach(async () => {
  store = await startStore()
  assigner = createAssigner()
})
afterEach(() => store.stop())

const setProbes = (on: boolean) => setScalar(store.admin, 'probes', on ? 'on' : 'off')
const putAddress = (address: string) =>
  batchLineEncoders.put(
    'address',
    `${address} eth1`,
    JSON.stringify({ address, interface: 'eth1', vrf: 'default' }),
  )

async function connectHost(n: number, canProbe = true, isAccepted = true) {
  const session = new IngestSession(store.address!, await store.as(), `h${n}`, `a${n}`)
  await session.hello(Date.now(), { secret: AGENT_SECRET })
  if (isAccepted) await acceptHost(store.admin, `h${n}`)
  let seq = 0
  const push = (payload: string) => session.push([{ prev: seq, seq: ++seq, time: Date.now(), payload }], 0)
  const beat = async (version?: string) =>
    (await session.sendHeartbeat(Date.now(), agent(`h${n}`).info, version)).probeAssignment
  const listTargets = async () =>
    (JSON.parse(splitAssignment((await beat('off'))!).json) as AssignedPair[]).map(({ target }) => target)
  await push(putAddress(`10.0.0.${n}/24`))
  await beat(canProbe ? 'off' : undefined)
  return { push, beat, listTargets }
}

test('delivers an assignment only while probes are on, only when it changes, and only to new agents', async () => {
  const host = await connectHost(1)
  const older = await connectHost(2, false)
  const reader = await store.reader()
  await assigner.poll()
  expect(await host.beat('off')).toBe('')
  expect(await reader.health()).toMatchObject({ areProbesOff: true })

  await setProbes(true)
  await assigner.poll()
  expect(await reader.health()).toMatchObject({ areProbesOff: false, isFlowLearningOff: true })
  expect(await host.listTargets()).toEqual(['10.0.0.2'])
  expect(await older.beat()).toBeUndefined()
  const { version } = splitAssignment((await host.beat('off'))!)
  // The next master computes the same assignment.
  await createAssigner().poll()
  expect(await host.beat(version)).toBe('')

  await setProbes(false)
  expect(await host.beat(version)).toBe('off')
})

test("an unaccepted host neither probes nor is probed, and cannot claim another's address", async () => {
  const host = await connectHost(1)
  await connectHost(2)
  const unaccepted = await connectHost(3, true, false)
  await unaccepted.push(putAddress('10.0.0.2/24'))
  await setProbes(true)
  await assigner.poll(Date.now() + 60_000)
  expect([await host.listTargets(), await unaccepted.listTargets()]).toEqual([['10.0.0.2'], []])
})

test('keeps a failing pair that is no longer wanted, until its address or host is removed', async () => {
  const [host, ...peers] = await Promise.all([1, 2, 3, 4].map((n) => connectHost(n)))
  await setProbes(true)
  await assigner.poll()
  for (const [n, state] of ['ok', 'down', 'down'].entries()) {
    const row = { vrf: 'default', source: '10.0.0.1', target: `10.0.0.${n + 2}`, state }
    await host!.push(batchLineEncoders.put('probe', `default 10.0.0.1 ${row.target}`, JSON.stringify(row)))
    // A duplicate makes the address ambiguous.
    await host!.push(putAddress(`${row.target}/24`))
  }
  await assigner.poll()
  expect(await host!.listTargets()).toEqual(['10.0.0.2', '10.0.0.3', '10.0.0.4'])
  await assigner.poll(Date.now() + MINUTE_MS)
  expect(await host!.listTargets()).toEqual(['10.0.0.3', '10.0.0.4'])

  await peers[1]!.push(batchLineEncoders.delete('address', '10.0.0.3/24 eth1'))
  await removeHosts(store.admin, store.secrets.prefix, 1, ['h4'], { force: true })
  await assigner.poll(Date.now() + MINUTE_MS)
  expect(await host!.listTargets()).toEqual([])
  expect(await store.admin.hexists(buildStoreKeys(store.secrets.prefix).probes, 'h4')).toBe(0)
})

test('an agent cannot turn probes on or assign targets', async () => {
  const network = await store.as()
  await expect(setScalar(network, 'probes', 'on')).rejects.toThrow('NOPERM')
  await expect(network.call('FCALL', 'netq_assign_probes', 0, 'h1', 'x []')).rejects.toThrow('NOPERM')
})

test('neither assigns probes to a polled device nor aims any at it', async () => {
  const host = await connectHost(1)
  const device = await connectHost(2, false)
  await connectHost(3)
  await store.admin.hset(buildStoreKeys(store.secrets.prefix).devices, 'h2', '{}')
  await setProbes(true)
  await assigner.poll()
  expect(await host.listTargets()).toEqual(['10.0.0.3'])
  expect(await device.beat()).toBeUndefined()
})
