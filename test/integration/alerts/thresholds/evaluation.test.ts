import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { parseDriverCounters, toHardwareCounters } from '../../../../src/agent/sample/driver-counters.ts'
import {
  InterfaceCounterSampler,
  listPhysicalInterfaces,
  toCounterSampleLines,
} from '../../../../src/agent/sample/interface-counters.ts'
import { parseOptics } from '../../../../src/agent/sample/optics.ts'
import { ResourceMeter } from '../../../../src/agent/sample/resources.ts'
import { AlertRouter } from '../../../../src/alerts/alert-router.ts'
import { ThresholdPoller } from '../../../../src/alerts/thresholds/poller.ts'
import { ThresholdSource } from '../../../../src/alerts/thresholds/threshold-source.ts'
import type { Logger } from '../../../../src/base/platform/log.ts'
import { NotifierStore } from '../../../../src/notifier/store/notifier-store.ts'
import { readNotifierSettings } from '../../../../src/notifier/store/settings-sync.ts'
import type { AlertCondition } from '../../../../src/protocol/alerts/condition.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { handwritten } from '../../../support/tables/fixtures.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'
import { until } from '../../../support/until.ts'

let store: ThresholdStore
let agent: Awaited<ReturnType<ThresholdStore['addAgent']>>
let poller: ThresholdPoller
/** The simulated time, which stays in the past because the store does not accept samples of the future. */
let now: number
/** The conditions that were active and have not cleared, as the alert engine would hold them. */
let open: Map<string, AlertCondition>
let warnings: string[]
const ignore = () => {}
const log: Logger = { debug: ignore, info: ignore, error: ignore, warning: (text) => warnings.push(text) }

beforeAll(async () => {
  store = await startThresholdStore()
})
beforeEach(async () => {
  await store.clear()
  agent = await store.addAgent('leaf01')
  now = Date.now() - 3 * 3_600_000
  open = new Map()
  warnings = []
  failOver()
})
afterAll(() => store.stop())

/** @param isPending true if the alerts had not fired */
function failOver(isPending = false): void {
  poller = new ThresholdPoller([...open.values()], log, now, new Set(isPending ? open.keys() : []))
}

async function addTca(options: string): Promise<void> {
  expect(await store.netq(`add tca ${options}`)).toMatchObject({ status: 0 })
}

/** Polls, and returns each open condition's rule and state. `unknown` is neither active nor cleared. */
async function poll(): Promise<string> {
  await poller.poll(store.handle, now)
  const active = poller.evaluator.listActive(now)
  for (const condition of active) open.set(condition.key, condition)
  for (const [key, condition] of open) if (poller.evaluator.isCleared(condition)) open.delete(key)
  const getState = (condition: AlertCondition) =>
    !active.includes(condition)
      ? 'unknown'
      : now < condition.since + (condition.forMs ?? 0)
        ? 'pending'
        : 'firing'
  return [...open.values()].map((condition) => `${condition.name} ${getState(condition)}`).join(', ')
}

function wait(seconds: number): Promise<string> {
  now += seconds * 1000
  return poll()
}

/** Sends one sample per interval, and returns the state after the last. */
async function send<T>(seconds: number, values: T[], write: (value: T) => Promise<unknown>): Promise<string> {
  let state = ''
  for (const value of values) {
    now += seconds * 1000
    await write(value)
    await agent.setSeen(now)
    state = await poll()
  }
  return state
}

const cpu = (...values: (number | undefined)[]) =>
  send(15, values, (cpuPercent) => agent.send('resources', now, { cpuPercent, disks: [], services: [] }))
const count = (...samples: object[]) => send(15, samples, (swp1) => agent.count(now, { swp1, eth0: {} }))
const listMessages = () => [...open.values()].map(({ message }) => message)
const CPU = 'event_id TCA_CPU_UTILIZATION_UPPER'

/** Lists the rules whose open conditions the router holds back. */
async function listSilenced(time = Date.now()): Promise<string[]> {
  const router = new AlertRouter(await readNotifierSettings(new NotifierStore(store.handle)), time)
  return [...open.values()].filter((condition) => router.isSilenced(condition)).map(({ name }) => name)
}

describe('a rule', () => {
  test('fires above its threshold, keeps its message, and clears at its recovery value', async () => {
    await store.setIntegrations('noc')
    await addTca(`${CPU} tca_name cpu severity error threshold 90 recovery 70 channel noc`)
    expect(await cpu(80, 90)).toBe('')
    expect(await cpu(90.04)).toBe('cpu firing')
    const since = now
    expect(await cpu(99, 75, undefined, 71)).toBe('cpu firing')
    expect([...open.values()]).toEqual([
      {
        key: expect.any(String),
        breach: { ruleId: 'cpu/TCA_CPU_UTILIZATION_UPPER', label: '' },
        source: 'threshold',
        name: 'cpu',
        scope: 'local',
        severity: 'ERROR',
        hostname: 'leaf01',
        since,
        channels: ['noc'],
        message: 'leaf01: CPU utilization rose to 90.04%, above the threshold of 90%',
      },
    ])
    expect(await cpu(70)).toBe('')
  })

  test('with a duration needs every sample above the threshold, and then holds until the recovery', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90 recovery 70 duration 45s`)
    expect(await cpu(95, 95, 95)).toBe('cpu pending')
    expect(await cpu(80)).toBe('')
    expect(await cpu(95, 95, 95, 95)).toBe('cpu firing')
    expect(await cpu(80)).toBe('cpu firing')
  })

  test('with a duration does not fire for a silent host, or count a gap', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90 duration 30s`)
    expect(await cpu(95)).toBe('cpu pending')
    expect(await wait(31)).toBe('cpu unknown')
    await wait(300)
    expect(await cpu(95)).toBe('cpu pending')
  })

  test('is unknown while its host is stale, and ignores late samples', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90`)
    await cpu(95)
    expect(await wait(600)).toBe('cpu unknown')
    await agent.send('resources', now - 300_000, { cpuPercent: 1, disks: [], services: [] })
    expect(await poll()).toBe('cpu unknown')
    expect(await cpu(1)).toBe('')
    now += 600_000
    await agent.send('resources', now - 300_000, { cpuPercent: 99, disks: [], services: [] })
    expect(await poll()).toBe('')
  })

  test.each([
    ['del tca tca_id cpu'],
    ['add tca tca_id cpu is_active false'],
    ['add tca tca_id cpu scope spine*'],
    ['add tca tca_id cpu threshold 96'],
  ])('clears after %s', async (command) => {
    await addTca(`${CPU} tca_name cpu threshold 90 recovery 70`)
    await cpu(95)
    await store.netq(command)
    expect(await poll()).toBe('')
  })

  test('clears when its host is decommissioned', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90`)
    await cpu(95)
    await store.handle.redis.srem(store.handle.keys.hosts, 'leaf01')
    expect(await poll()).toBe('')
  })

  test('becomes unknown when a live agent has stopped sending the kind of sample, but not at once', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90`)
    await cpu(95)
    expect(await send(15, [1, 2, 3], () => agent.send('resources', now))).toBe('cpu firing')
    expect(await send(15, [4, 5, 6], () => agent.send('resources', now))).toBe('cpu unknown')
  })

  test('does not clear when the store has dropped the sample of an agent that sends it', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90`)
    await addTca('event_id TCA_RXBYTES_UPPER tca_name rx threshold 100')
    await agent.report({ protocol: PROTOCOL_VERSION, stats: true })
    await count({}, { rx_bytes: 3000 })
    await cpu(95)
    const drop = () =>
      send(60, [1, 2, 3, 4], () => store.handle.redis.del(store.handle.keys.samples('leaf01')))
    expect(await drop()).toBe('rx unknown, cpu unknown')
    await agent.report({ protocol: PROTOCOL_VERSION, stats: false })
    expect(await drop()).toBe('cpu unknown')
  })

  test('that is suppressed still fails, and a silence holds back its breaches and no others', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90 suppress_until 60`)
    await addTca(`${CPU} tca_name cpu2 threshold 90`)
    expect(await cpu(95)).toBe('cpu firing, cpu2 firing')
    expect(await listSilenced()).toEqual(['cpu'])
    expect(await listSilenced(Date.now() + 60_000)).toEqual([])
    await addTca('tca_id cpu suppress_until 0')
    expect(await listSilenced()).toEqual([])
  })

  test('that was suppressed while the clock was ahead is not silenced', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90`)
    const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 86_400_000)
    await addTca('tca_id cpu suppress_until 60').finally(() => clock.mockRestore())
    await addTca('tca_id cpu threshold 80')
    expect(await cpu(95)).toBe('cpu firing')
    expect(await listSilenced()).toEqual([])
    expect(await listSilenced(Date.now() + 86_400_000 - 30_000)).toEqual(['cpu'])
  })

  test('follows the filters once all of its channels are deleted', async () => {
    await store.setIntegrations('noc', 'pager')
    await addTca(`${CPU} tca_name cpu threshold 90 channel noc,pager`)
    await store.setIntegrations('noc')
    await cpu(95)
    expect([...open.values()][0]!.channels).toEqual(['noc'])
    await store.setIntegrations()
    expect(await poll()).toBe('cpu firing')
    expect([...open.values()][0]).not.toHaveProperty('channels')
    expect(warnings.at(-1)).toBe('threshold rule cpu: no channel named noc, pager; using the filters')
  })
})

describe('after a failover', () => {
  test('a firing condition stays the same, also between the threshold and the recovery value', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90 recovery 70 duration 15s`)
    await cpu(95, 95, 80)
    const before = [...open.values()]
    failOver()
    expect(poller.evaluator.isCleared(before[0]!)).toBe(false)
    expect(await poll()).toBe('cpu firing')
    expect([...open.values()]).toEqual(before)
    expect(await cpu(60)).toBe('')
  })

  test('a pending condition keeps its start, and still needs the threshold', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90 recovery 70 duration 30s`)
    await cpu(95)
    failOver(true)
    expect(await cpu(80)).toBe('')
    await cpu(95)
    failOver(true)
    expect(await cpu(95, 95)).toBe('cpu firing')
  })

  test('a condition that was still pending after its due time does not fire on one sample', async () => {
    await addTca(`${CPU} tca_name cpu threshold 90 recovery 70 duration 30s`)
    for (const [value, state] of [
      [80, ''],
      [95, 'cpu pending'],
    ] as const) {
      await cpu(95)
      await wait(3600)
      failOver(true)
      expect(await cpu(value)).toBe(state)
    }
  })

  test('a rate is known at once, and a stale host stays unknown', async () => {
    await addTca('event_id TCA_RXBYTES_UPPER tca_name rx threshold 100')
    await count({}, { rx_bytes: 3000 })
    failOver()
    expect(await poll()).toBe('rx firing')
    failOver()
    expect(await wait(600)).toBe('rx unknown')
  })
})

describe('of overlapping rules', () => {
  test('the most specific true one wins, and an alert that fired is not replaced', async () => {
    await addTca(`${CPU} tca_name all scope * threshold 50`)
    await addTca(`${CPU} tca_name leafs scope leaf* threshold 60`)
    await addTca(`${CPU} tca_name one scope LEAF01 threshold 70`)
    expect(await cpu(80)).toBe('one firing')
    expect(await cpu(65)).toBe('leafs firing')
    expect(await cpu(80)).toBe('leafs firing, one firing')
    expect(await cpu(55)).toBe('all firing')
  })

  test('a specific one with a longer duration does not delay a general one', async () => {
    await addTca(`${CPU} tca_name all threshold 50`)
    await addTca(`${CPU} tca_name one scope leaf01 threshold 50 duration 1h`)
    expect(await cpu(80)).toBe('all firing, one pending')
  })

  test("an operator's rule beats a default rule", async () => {
    const disk = { name: '/dev/sda1', mountPoint: '/', totalBytes: 100, usedBytes: 97, percent: 97 }
    const fill = () => send(15, [1], () => agent.send('resources', now, { disks: [disk], services: [] }))
    expect(await fill()).toBe('TCA_DISK_UTILIZATION_UPPER_DEFAULT pending')
    await addTca('event_id TCA_DISK_UTILIZATION_UPPER tca_name mine threshold 80')
    expect(await fill()).toBe('mine firing')
    expect(listMessages()).toEqual([
      'leaf01 /dev/sda1 (/): disk utilization rose to 97%, above the threshold of 80%',
    ])
  })
})

describe('interface counters', () => {
  test.each([
    ['TCA_TXBYTES_UPPER', { tx_bytes: 1500 }, 'TX traffic rose to 100 bytes/s'],
    ['TCA_RX_UTILIZATION_UPPER', { rx_bytes: 15e8, speed_mbps: 1000 }, 'RX utilization rose to 80%'],
    ['TCA_RXMULTICAST_UPPER', { rx_multicast: 150 }, 'RX multicast rose to 10 packets/s'],
    ['TCA_TX_DROPS_UPPER', { tx_drop: 3 }, 'TX drops rose to 12 per minute'],
  ])('give the rate of %s', async (id, sample, text) => {
    await addTca(`event_id ${id} scope *,swp* threshold 5`)
    await count({}, sample)
    expect([...open.values()]).toMatchObject([{ interface: 'swp1', message: expect.stringContaining(text) }])
  })

  test('that are reset neither fire nor clear, and those that wrap give the true rate', async () => {
    await addTca('event_id TCA_RXBYTES_UPPER tca_name rx threshold 100')
    expect(await count({ rx_bytes: 1e12, rx_packets: 1e6 }, { rx_bytes: 1e6, rx_packets: 9 })).toBe('')
    expect(await count({ rx_bytes: 2e6, rx_packets: 10 }, { rx_bytes: 1 })).toBe('rx firing')
    expect(await count({ rx_bytes: 2 ** 32 - 10 }, { rx_bytes: 10 })).toBe('')
    expect(await count({ rx_bytes: 3000 })).toBe('rx firing')
  })

  test.each<[string, object[]]>([
    ['zeros', [{}]],
    ['zeros three times', [{}, {}, {}]],
    ['one zero', [{ rx_bytes: 3e9 }]],
    ['a part of the totals', [{ rx_bytes: 5, rx_errs: 1 }]],
    ['all ones', [{ rx_bytes: 3e9, rx_errs: 2 ** 32 - 1 }]],
    ['more than the link can carry', [{ rx_bytes: 9e12, rx_errs: 900, speed_mbps: 1000 }]],
  ])('that read as %s and then resume raise nothing', async (_, misread) => {
    await addTca('event_id TCA_RXBYTES_UPPER tca_name rx threshold 100')
    await addTca('event_id TCA_LINK_FLAP_UPPER threshold 1')
    const totals = { rx_bytes: 3e9, rx_errs: 900, carrier_changes: 40 }
    for (const sample of [totals, totals, ...misread, totals, totals])
      expect(await count({ carrier_changes: 0, ...sample })).toBe('')
    expect(await count({ ...totals, rx_bytes: 4e9 })).toBe('rx firing')
  })

  test('of a virtual link that stays above its nominal speed fire', async () => {
    await addTca('event_id TCA_RXBYTES_UPPER tca_name rx threshold 100')
    expect(await count(...[1e9, 2e9, 3e9].map((rx_bytes) => ({ rx_bytes, speed_mbps: 10 })))).toBe(
      'rx firing',
    )
  })

  test('give no rate across a gap or a very short interval', async () => {
    await addTca('event_id TCA_RXBYTES_UPPER tca_name rx threshold 100')
    await count({})
    expect(await send(1, [{ rx_bytes: 200 }], (swp1) => agent.count(now, { swp1 }))).toBe('')
    await count({ rx_bytes: 3000 })
    await wait(3600)
    expect(await count({ rx_bytes: 6000 })).toBe('rx unknown')
    expect(await count({ rx_bytes: 6000 })).toBe('')
  })

  test('clear once two samples lack the interface', async () => {
    await addTca('event_id TCA_RXBYTES_UPPER tca_name rx threshold 100')
    await count({}, { rx_bytes: 3000 })
    const sendOthers = () => send(15, [1], () => agent.count(now, { eth0: {} }))
    expect(await sendOthers()).toBe('rx firing')
    expect(await sendOthers()).toBe('')
  })

  test('count flaps for 5 minutes, and a new master clears only after a whole window', async () => {
    await addTca('event_id TCA_LINK_FLAP_UPPER tca_name flap threshold 1')
    const changes = (...totals: number[]) => count(...totals.map((carrier_changes) => ({ carrier_changes })))
    expect(await changes(100, 102, 103)).toBe('')
    expect(await changes(104)).toBe('flap firing')
    expect(listMessages()[0]).toContain('link flaps rose to 2 in 5 minutes')
    expect(await changes(...Array(17).fill(104))).toBe('flap firing')
    expect(await changes(104)).toBe('')
    expect(await changes(0, 1)).toBe('')
    await changes(5)
    failOver()
    expect(await changes(...Array(20).fill(5))).toBe('flap unknown')
    expect(await changes(5)).toBe('')
  })

  test('do not clear a link that kept flapping while its host was silent', async () => {
    await addTca('event_id TCA_LINK_FLAP_UPPER tca_name flap threshold 1')
    expect(await count({ carrier_changes: 0 }, { carrier_changes: 4 })).toBe('flap firing')
    await wait(600)
    expect(await count({ carrier_changes: 100 })).toBe('flap unknown')
    expect(await count(...Array(20).fill({ carrier_changes: 100 }))).toBe('')
  })

  test('of the driver give frame errors per minute', async () => {
    await addTca('event_id TCA_HW_IF_SYMBOL_ERRORS tca_name fec threshold 2')
    const errors = (...totals: number[]) =>
      send(60, totals, (rx_symbol_errors) =>
        agent.send('hardware', now, new Map([['swp1', { rx_symbol_errors }]])),
      )
    expect(await errors(1000, 1002)).toBe('')
    expect(await errors(1005, 0)).toBe('fec firing')
    expect(await errors(0)).toBe('')
    expect(await errors(1005)).toBe('')
    expect(await errors(1010)).toBe('fec firing')
  })
})

describe('the default rule for low receive power', () => {
  const NAME = 'TCA_DOM_RX_POWER_ALARM_LOWER_DEFAULT'
  const setLink = (state: string, adminState = 'up') =>
    agent.put('link', 'swp1', { interface: 'swp1', state, adminState })
  const receive = (values: number[], limits = { lowAlarm: 0.05, highAlarm: 2 }) =>
    send(60, [1, 2, 3, 4], () =>
      agent.send('optics', now, new Map([['swp1', { rxPower: { values, ...limits } }]])),
    )

  test("takes the module's limit and the worst lane, and does not clear when the link fails", async () => {
    await setLink('up')
    expect(await receive([0.8, 0.0312])).toBe(`${NAME} firing`)
    expect(listMessages()).toEqual([
      "leaf01 swp1: receive power fell to 0.0312 mW, below the module's limit of 0.05 mW",
    ])
    expect(await receive([0.8, 0.0505])).toBe(`${NAME} firing`)
    await setLink('down')
    expect(await receive([0.8, 0])).toBe(`${NAME} unknown`)
    await setLink('down', 'down')
    expect(await receive([0, 0])).toBe('')
  })

  test('does not stay pending after a fiber is unplugged', async () => {
    await setLink('up')
    const fading = new Map([['swp1', { rxPower: { values: [0.01], lowAlarm: 0.05, highAlarm: 2 } }]])
    expect(await send(60, [1], () => agent.send('optics', now, fading))).toBe(`${NAME} pending`)
    await setLink('down')
    expect(await receive([0])).toBe('')
  })

  test('is silent for a spare port, unused lanes and a module without limits', async () => {
    await setLink('down')
    expect(await receive([0.001])).toBe('')
    await setLink('up')
    expect(await receive([0.8, 0.8, 0, 0.0001])).toBe('')
    expect(await receive([0.8], { lowAlarm: 0, highAlarm: 0 })).toBe('')
  })
})

test('a full filesystem that is read-only neither fires nor clears', async () => {
  await addTca('event_id TCA_DISK_UTILIZATION_UPPER tca_name disk threshold 90')
  const disk = { name: '/dev/dm-0', mountPoint: '/usr', totalBytes: 100, usedBytes: 100, percent: 100 }
  const report = (...flags: boolean[]) =>
    send(15, flags, (isReadOnly) =>
      agent.send('resources', now, { disks: [{ ...disk, isReadOnly }], services: [] }),
    )
  expect(await report(true, true)).toBe('')
  expect(await report(false, true, true)).toBe('disk firing')
})

describe("the agent's own samples", () => {
  test("of this machine's resources raise conditions", async () => {
    await addTca('event_id TCA_MEMORY_UTILIZATION_UPPER threshold 0')
    await addTca('event_id TCA_DISK_UTILIZATION_UPPER threshold 0')
    const sample = new ResourceMeter().measure()
    await send(15, [sample], () => agent.send('resources', now, sample))
    const root = sample.disks.find(({ mountPoint }) => mountPoint === '/')!
    expect(listMessages()).toEqual(
      expect.arrayContaining([
        `leaf01: memory utilization rose to ${sample.memoryPercent}%, above the threshold of 0%`,
        `leaf01 ${root.name} (/): disk utilization rose to ${root.percent}%, above the threshold of 0%`,
      ]),
    )
  })

  test("of this machine's interfaces give the kernel's rate", async () => {
    await addTca('event_id TCA_RXBYTES_UPPER scope *,lo threshold 0')
    await addTca('event_id TCA_RX_DROPS_UPPER tca_name drops threshold 1000000')
    const sampler = new InterfaceCounterSampler()
    const totals: number[] = []
    // Only the loopback interface is sure to have traffic: that to the store.
    await send(15, [1, 2], () => {
      const procNetDev = readFileSync('/proc/net/dev', 'utf8')
      totals.push(Number(/\blo: *(\d+)/.exec(procNetDev)![1]))
      return agent.push(now, [
        ...sampler.lines(),
        ...toCounterSampleLines(procNetDev, (name) => name === 'lo'),
      ])
    })
    const rate = Number(/^leaf01 lo: RX traffic rose to ([\d.]+) bytes/.exec(listMessages().join())![1])
    expect(rate / ((totals[1]! - totals[0]!) / 15)).toBeCloseTo(1, 1)
    const { out } = await store.netq('show interface-utilization json')
    expect(
      JSON.parse(out)
        .port_stats.map((port: { interface: string }) => port.interface)
        .sort(),
    ).toEqual([...listPhysicalInterfaces(), 'lo'].sort())
  })

  test('of text in the format of ethtool raise conditions', async () => {
    await addTca('event_id TCA_DOM_RX_POWER_WARNING_LOWER threshold_type vendor_set')
    await addTca('event_id TCA_HW_IF_CRC_ERRORS_UPPER threshold 5')
    await agent.put('link', 'swp1', { interface: 'swp1', state: 'up', adminState: 'up' })
    await send(60, [10, 40], async (errors) => {
      await agent.send('optics', now, parseOptics(`port swp1\n${handwritten('ethtool-m-sfp.txt')}`))
      const ports = parseDriverCounters(`port swp1\n     rx_crc_errors_phy: ${errors}\n`)
      await agent.send('hardware', now, toHardwareCounters(ports))
    })
    expect(listMessages()).toEqual([
      "leaf01 swp1: receive power fell to 0.06 mW, below the module's limit of 0.08 mW",
      'leaf01 swp1: CRC errors rose to 30 per minute, above the threshold of 5 per minute',
    ])
  })
})

test('sensors and services are matched by name', async () => {
  await addTca('event_id TCA_SENSOR_TEMPERATURE_UPPER scope *,temp1 threshold 70')
  await addTca('event_id TCA_SENSOR_STATE')
  await addTca('event_id TCA_SERVICE_CPU_UTILIZATION_UPPER scope *,frr threshold 150')
  await send(30, [1], async () => {
    const sensors = ['temp1', 'temp2'].map(
      (name) => ({ name, quantity: 'temperature', value: 81.5 }) as const,
    )
    await agent.send('sensors', now, sensors)
    await agent.send('resources', now, { disks: [], services: [{ name: 'frr', cpuPercent: 180 }] })
    await agent.put('sensors', 'psu psu1', { type: 'psu', name: 'psu1', state: 'bad' })
    await agent.put('sensors', 'psu psu2', { type: 'psu', name: 'psu2', state: 'ok' })
  })
  expect(listMessages().sort()).toEqual([
    'leaf01 frr: CPU utilization rose to 180%, above the threshold of 150%',
    'leaf01 psu psu1: sensor state became bad',
    'leaf01 temp1: temperature rose to 81.5 °C, above the threshold of 70 °C',
  ])
})

describe('BGP', () => {
  const key = { vrf: 'red', peerName: 'swp51' }

  test('prefixes are summed, and unknown while the session has failed', async () => {
    await addTca('event_id TCA_BGP_PREFIXES_LOWER tca_name few scope *,swp51 threshold 10')
    const report = (state: string, ...prefixes: string[]) =>
      send(60, [1, 2], async () => {
        await agent.put('bgp', 'red swp51', { ...key, state })
        await agent.put('bgp-prefixes', 'red swp51', { ...key, prefixes })
      })
    expect(await report('established', 'ipv4Unicast: 6', 'l2VpnEvpn: 4')).toBe('')
    expect(await report('failed')).toBe('')
    expect(await report('established', 'ipv4Unicast: 6')).toBe('few firing')
    expect(listMessages()[0]).toMatch(/^leaf01 swp51 .*red.*: BGP prefix count fell to 6 prefixes, below/)
    expect(await report('failed')).toBe('few unknown')
    expect(await report('shut down')).toBe('')
  })

  test('session drops count from the first sample', async () => {
    await addTca('event_id TCA_BGP_CONN_DROP tca_name drops threshold 1')
    const report = (...totals: number[]) =>
      send(30, totals, (timesDropped) => agent.put('bgp-details', 'red swp51', { ...key, timesDropped }))
    expect(await report(50, 51)).toBe('')
    expect(await report(52)).toBe('drops firing')
  })
})

describe('the source', () => {
  test('evaluates on its own connection, and forgets everything when it stops', async () => {
    await addTca(`${CPU} threshold 90`)
    await agent.send('resources', Date.now(), { cpuPercent: 95, disks: [], services: [] })
    const source = new ThresholdSource(store.paths, log)
    onTestFinished(() => source.stop())
    source.start([])
    await until('the condition is active', async () => source.listActive().length === 1)
    const [condition] = source.listActive()
    await source.stop()
    expect([source.listActive(), source.isCleared(condition!), source.getProblem()]).toEqual([
      [],
      false,
      undefined,
    ])
  })

  test('reports that Redis is unreachable, and clears nothing', async () => {
    await addTca(`${CPU} threshold 90`)
    await cpu(95)
    const source = new ThresholdSource(
      { ...store.paths, redisSocket: `${store.paths.redisSocket}.none` },
      log,
    )
    onTestFinished(() => source.stop())
    source.start([...open.values()])
    await until('the source has a problem', async () => source.getProblem() !== undefined)
    expect(source.getProblem()).toMatch(/^threshold rules cannot be evaluated: /)
    expect([...open.values()].map((condition) => source.isCleared(condition))).toEqual([false])
  })
})
