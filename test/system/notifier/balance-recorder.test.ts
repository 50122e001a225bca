import { mkdirSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { PortMeter } from '../../../src/agent/sample/port-meter.ts'
import { BalanceRecorder } from '../../../src/alerts/cables/balance-recorder.ts'
import { parseRowChanges } from '../../../src/history/storage/row-changes.ts'
import { NO_WIRING, type Wiring } from '../../../src/protocol/alerts/diagnosis.ts'
import { parseLogEntry } from '../../../src/protocol/core/batch.ts'
import { NOTIFIER_USER } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { AGENT_SECRET } from '../../support/acceptance.ts'
import { createTempDir } from '../../support/agent/helpers.ts'
import { PacketLab } from '../../support/packet-lab.ts'
import { startStore } from '../../support/redis.ts'

const WIRING: Wiring = { ...NO_WIRING, links: [['leaf01', 'swp1', 'spine01', 'swp1']] }
const PACKETS_PER_TICK = 1500

let store: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

const connectAsNotifier = () => store.as({ username: NOTIFIER_USER, password: store.secrets.notifier })

/** Cables two nodes through a third, whose drops neither of them counts. */
function buildCable() {
  const lab = new PacketLab().addNode('spine01').addNode('wire').addNode('leaf01')
  for (const node of ['spine01', 'wire', 'leaf01'])
    lab.run(node, 'echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6')
  lab.connect('spine01', 'swp1', 'wire', 'near').connect('leaf01', 'swp1', 'wire', 'far')
  lab.run('spine01', 'ip address add 192.0.2.1/30 dev swp1')
  lab.run('spine01', 'ip neighbor add 192.0.2.2 lladdr 02:00:00:00:00:02 dev swp1')
  const setLoss = (percent: number) => {
    const chain = `type filter hook ingress device near priority 0; numgen inc mod 100 < ${percent} drop; fwd to far`
    lab.run('wire', 'nft -f -', `flush ruleset\ntable netdev wire { chain lose { ${chain}; }; }\n`)
  }
  const send = () =>
    lab.run('spine01', `bash -c 'for i in {1..${PACKETS_PER_TICK}}; do echo; done >/dev/udp/192.0.2.2/9'`)
  return { lab, setLoss, send }
}

/** Returns a function that sends the next reading of a node's real counters. */
async function startMeter(lab: PacketLab, host: string) {
  const redis = await store.as()
  await redis.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now(), AGENT_SECRET)
  const root = createTempDir()
  mkdirSync(`${root}/proc/net`, { recursive: true })
  const meter = new PortMeter(root)
  return (tick: number) => {
    writeFileSync(`${root}/proc/net/dev`, lab.run(host, 'cat /proc/net/dev'))
    const readings = [{ tick, errorMs: 2, ports: meter.measure(meter.readLines()) }]
    return redis.call('FCALL', 'netq_sample', 0, host, 'bb', 'packets', tick, JSON.stringify({ readings }))
  }
}

test('a loss of 1 % on a veth cable is stored, outlasts a failover, and ends with the repair', async () => {
  const { lab, setLoss, send } = buildCable()
  const meters = [await startMeter(lab, 'spine01'), await startMeter(lab, 'leaf01')]
  const handle = { redis: await connectAsNotifier(), keys: buildStoreKeys(store.secrets.prefix) }
  const open = async () => handle
  const deps = { openIfOnDuty: open, openReplica: open, getWiring: () => WIRING }
  let recorder = new BalanceRecorder(deps)
  let tick = 0
  const run = async (ticks: number) => {
    for (let i = 0; i < ticks; i++) {
      send()
      tick++
      await Promise.all(meters.map((sample) => sample(tick)))
      await recorder.step()
    }
    const [[stored] = []] = await (await store.reader()).rows(['cable-balance'], ['leaf01'])
    return stored?.row
  }
  setLoss(0)
  expect(await run(4)).toMatchObject({ interface: 'swp1', senderHostname: 'spine01', state: 'normal' })
  setLoss(1)
  const lossy = await run(6)
  expect(lossy).toMatchObject({ state: 'lossy', lossPercent: 1 })
  recorder = new BalanceRecorder(deps)
  expect(await run(4)).toEqual(lossy)
  setLoss(0)
  expect(await run(4)).toMatchObject({ state: 'normal', lossPercent: null })

  const entries = (await store.admin.xrange(handle.keys.log, '-', '+')).map(parseLogEntry)
  const recorded = entries.filter(({ host }) => host === 'leaf01').flatMap(parseRowChanges)
  expect(recorded.map(({ row }) => JSON.parse(row!).state)).toEqual(['learning', 'normal', 'lossy', 'normal'])
})

test('only the notifier may write a verdict', async () => {
  const { admin, secrets } = store
  const network = await store.as()
  await network.call('FCALL', 'netq_hello', 0, 'leaf02', 'aa', 'bb', Date.now(), AGENT_SECRET)
  const write = ['netq_cable_balances', 0, 'leaf02', 'swp1', '{}', 'gone', 'swp1', '{}']
  await expect(network.call('FCALL', ...write)).rejects.toThrow('only the servers')
  const notifier = await connectAsNotifier()
  await notifier.call('FCALL', ...write)
  const { state } = buildStoreKeys(secrets.prefix)
  expect(await admin.exists(state('cable-balance', 'leaf02'))).toBe(1)
  expect(await admin.exists(state('cable-balance', 'gone'))).toBe(0)
})
