import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../../src/agent/agent.ts'
import { PassiveLossSwitch } from '../../../../src/agent/passive-loss-switch.ts'
import { RetransmissionSource } from '../../../../src/agent/sockets/retransmission-source.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { parsePrefix } from '../../../../src/base/text/net/ip.ts'
import { AddressPublisher } from '../../../../src/cluster/probes/address-publisher.ts'
import { parseMonitoredAddresses } from '../../../../src/protocol/agent/monitored-addresses.ts'
import { splitAssignment } from '../../../../src/protocol/agent/probe-assignment.ts'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { IngestSession } from '../../../../src/store/ingest/session.ts'
import { AGENT_SECRET, acceptHost } from '../../../support/acceptance.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { agent } from '../../../support/query/fake-reader.ts'
import { startStore } from '../../../support/redis.ts'
import { setScalar } from '../../../support/setting-edits.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeEach(async () => {
  store = await startStore()
})
afterEach(() => store.stop())

const publish = () =>
  new AddressPublisher(async () => ({
    redis: store.admin,
    keys: buildStoreKeys(store.secrets.prefix),
  })).poll()
const setPassiveLoss = (value: string) => setScalar(store.admin, 'passive-loss', value)

/** Returns a function that sends a heartbeat, and returns the addresses in the reply. */
async function connectHost(n: number, address: string, isAccepted = true) {
  const session = new IngestSession(store.address!, await store.as(), `h${n}`, `a${n}`)
  await session.hello(Date.now(), { secret: AGENT_SECRET })
  if (isAccepted) await acceptHost(store.admin, `h${n}`)
  const row = JSON.stringify({ address, interface: 'eth1', vrf: 'default' })
  const payload = batchLineEncoders.put('address', `${address} eth1`, row)
  await session.push([{ prev: 0, seq: 1, time: Date.now(), payload }], 0)
  return async (version?: string) =>
    (await session.sendHeartbeat(Date.now(), agent(`h${n}`).info, 'off', version)).monitoredAddresses!
}

test('sends the addresses of the accepted nodes by default, and again only when they change', async () => {
  const beat = await connectHost(1, '10.0.0.1/24')
  expect(await beat('off')).toBe('none')
  await publish()
  const { version } = splitAssignment(await beat('none'))
  await publish()
  expect(await beat(version)).toBe('')

  await connectHost(2, '203.0.113.7/24')
  const beatUnaccepted = await connectHost(3, '203.0.113.8/24', false)
  await publish()
  expect(await beatUnaccepted('off')).toBe('none')
  const isMonitored = parseMonitoredAddresses(splitAssignment(await beat(version)).json)
  const addresses = ['10.0.0.1', '10.0.0.2', '203.0.113.7', '203.0.113.8']
  expect(addresses.filter((ip) => isMonitored(parsePrefix(ip)!))).toEqual(['10.0.0.1', '203.0.113.7'])
})

test('only servers can publish addresses', async () => {
  const network = await store.as()
  await expect(network.call('FCALL', 'netq_publish_addresses', 0, 'v', '1+ffff')).rejects.toThrow('NOPERM')
})

test('an agent measures by default, and follows the setting', async () => {
  const paths = resolvePaths(join(createTempDir(), 'root'))
  mkdirSync(paths.root)
  const log = createLog('leaf01', 'error')
  const idle = { start() {}, readAll() {}, async stop() {} }
  const running = new Agent({
    paths,
    host: 'leaf01',
    servers: [store.address!],
    port: REDIS_PORT,
    heartbeatMs: 100,
    log,
    createSource: (sink) =>
      new PassiveLossSwitch(
        { ...idle, probes: { isOn: false, assignmentVersion: 'off', onAssignment() {} } },
        [new RetransmissionSource(sink, log)],
        log,
      ),
  })
  running.start()
  onTestFinished(() => running.stop())
  const reader = await store.reader()
  const listKinds = async () =>
    (await reader.rows(['retransmission'], ['leaf01']))[0]!.map(({ row }) => row.kind).join()
  await until('the agent measures', async () => (await listKinds()) === 'status')
  await setPassiveLoss('off')
  await until('the agent has stopped measuring', async () => (await listKinds()) === '')
  await setPassiveLoss('on')
  await until('the agent measures again', async () => (await listKinds()) === 'status')
})
