import { describe, expect, test } from 'vitest'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { formatWarnings } from '../../../../src/protocol/messages/query-warnings.ts'
import type { AgentRecord } from '../../../../src/protocol/read-model.ts'
import type { QueryArguments } from '../../../../src/tables/core/table.ts'
import { agent, FakeReader, healthy, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import {
  buildHealthySamples,
  buildInterfaceSample,
  createFakeSamples,
  type FakeSamples,
} from '../../../support/query/fake-samples.ts'
import { leafSpine } from '../trace/helpers.ts'

const time = NOW - 5 * SECOND
const currentAgent = (name: string, stats = true) => agent(name, {}, { protocol: PROTOCOL_VERSION, stats })
const past = { ...healthy, past: { at: NOW, server: 'ts01' } }

async function run(
  question: string,
  args: QueryArguments,
  samples: FakeSamples = buildHealthySamples(time),
  store: FakeReader | readonly AgentRecord[] = [currentAgent('leaf01')],
) {
  const reader = store instanceof FakeReader ? store : new FakeReader(store)
  const overrides = { samples: createFakeSamples(samples) }
  const { body, warnings, exit } = await show(
    { question, args },
    reader,
    NOW,
    undefined,
    [],
    undefined,
    overrides,
  )
  const rows = body
    .split('\n')
    .slice(3, -1)
    .map((line) => line.replace(/ {2,}/g, ' | '))
  return { body, rows, exit, codes: warnings.map(({ code }) => code), warnings: formatWarnings(warnings) }
}

/** A port with old errors, whose driver has corrected one counter downward. */
function buildSampleWithDecrease(port: string) {
  const totals = { rx_bytes: 1e13, rx_errs: 5000, speed_mbps: 1000 }
  return {
    ...buildInterfaceSample(time, { [port]: { ...totals, rx_drop: 6 } }),
    previous: buildInterfaceSample(time - 15 * SECOND, { [port]: { ...totals, rx_drop: 7 } }),
  }
}

describe('show resource-util', () => {
  test.each<[QueryArguments, string]>([
    [{}, 'leaf01 | 7.5% | 25.0% | /dev/sda1 | 8.0 GiB | 2.0 GiB | 26.3% | 5s'],
    [{ cpu: true }, 'leaf01 | 7.5% | 5s'],
    [{ memory: true }, 'leaf01 | 25.0% | 4.0 GiB | 1.0 GiB | 2.0 MiB | 5s'],
    [{ services: true }, 'leaf01 | frr | 1.5% | 1.6% | 64.0 MiB | 5s'],
    [{ disk: true, name: '/dev/sd*' }, 'leaf01 | /dev/sda1 | 8.0 GiB | 2.0 GiB | 26.3% | / | - | - | 5s'],
    [{ disk: true, name: '/' }, 'leaf01 | /dev/sda1 | 8.0 GiB | 2.0 GiB | 26.3% | / | - | - | 5s'],
  ])('%j', async (args, row) =>
    expect(await run('resource-util', args)).toMatchObject({ rows: [row], codes: [] }),
  )

  test('shows unknown values as unknown', async () => {
    const samples = { resources: { leaf01: { time, data: { disks: [], services: [] } } } }
    expect((await run('resource-util', {}, samples)).rows).toEqual(['leaf01 | - | - | - | - | - | - | 5s'])
  })

  test('names the disks if the requested one does not exist', async () => {
    expect((await run('resource-util', { disk: true, name: 'sdb' })).warnings).toBe(
      'UNKNOWN: disk sdb was not found on the selected hosts; known values: /dev/sda1.',
    )
  })

  test('marks an old sample, and that of an agent without heartbeats', async () => {
    const old = buildHealthySamples(NOW - 61 * SECOND)
    expect(await run('resource-util', { cpu: true }, old)).toMatchObject({
      rows: ['leaf01 | 7.5% | 1m:1s ?'],
      codes: ['samples-stale'],
    })
    const { body } = await run('resource-util', { json: true }, undefined, [agent('leaf01', { seen: 1 })])
    expect(JSON.parse(body).resource_util).toMatchObject([{ current: false, lastUpdated: time / 1000 }])
  })

  test('has no past for services', async () => {
    await expect(
      run('resource-util', { services: true }, undefined, new FakeReader([], {}, past)),
    ).rejects.toThrow('Only the latest sample is kept')
  })
})

test('names the hosts without samples, by cause', async () => {
  const agents = [currentAgent('new'), currentAgent('off', false)]
  const { warnings } = await run('ethtool-stats', { 'physical-port': 'swp1', rx: true }, {}, agents)
  expect(warnings.split('\n')).toEqual([
    expect.stringContaining('no sample from new.'),
    expect.stringMatching(/not collected on off\. .*netq config add stats/),
  ])
})

describe('show interface-utilization', () => {
  const sample = buildInterfaceSample(time, {
    swp10: { rx_bytes: 1500 },
    swp2: { rx_bytes: 4.6875e9 / 2, tx_bytes: 15, tx_drop: 3, rx_errs: 2, speed_mbps: 2500 },
  })

  test('computes percent of the speed, and none for an unknown speed', async () => {
    expect((await run('interface-utilization', {}, { interfaces: { leaf01: sample } })).rows).toEqual([
      'leaf01 | swp2 | 2343750000 | 0 | 2 | 50.0% | 15 | 3 | 0 | 0.0% | 2.5G | 15s | 5s',
      'leaf01 | swp10 | 1500 | 0 | 0 | - | 0 | 0 | 0 | - | unknown | 15s | 5s',
    ])
  })

  test('shows no traffic before the second sample', async () => {
    const samples = { interfaces: { leaf01: { ...sample, previous: undefined } } }
    const { body } = await run('interface-utilization', { interface: 'swp2', tx: true, json: true }, samples)
    expect(JSON.parse(body).port_stats).toEqual([
      {
        hostname: 'leaf01',
        interface: 'swp2',
        txBytes: null,
        txDrop: null,
        txErrors: null,
        txUtil: null,
        speedMbps: 2500,
        seconds: null,
        lastUpdated: time / 1000,
      },
    ])
  })

  test('shows no traffic if a counter went back, in place of the totals since boot', async () => {
    const samples = { interfaces: { leaf01: buildSampleWithDecrease('swp1') } }
    expect((await run('interface-utilization', { rx: true }, samples)).rows).toEqual([
      'leaf01 | swp1 | - | - | - | - | 1G | - | 5s',
    ])
  })

  test('rejects a time before the oldest sample', async () => {
    await expect(run('interface-utilization', {}, {}, new FakeReader([], {}, past))).rejects.toThrow(
      'No interface counters for that time',
    )
  })
})

describe('show ethtool-stats', () => {
  const listCounters = async (names: string[], args: QueryArguments) => {
    const data = new Map([['swp1', { names, values: names.map(() => 1) }]])
    const { rows } = await run(
      'ethtool-stats',
      { 'physical-port': 'swp1', ...args },
      { driver: { leaf01: { time, data } } },
    )
    return rows.map((row) => row.split(' | ')[2])
  }
  const rx = ['HwIfInL3Drops', 'SoftInDrops', 'port.rx_crc_errors', 'eth-mac-FrameCheckSequenceErrors']
  const tx = ['HwIfOutQDrops', 'tx_bytes_phy', 'eth-mac-FramesTransmittedOK']
  const names = [...rx, ...tx, 'link_down_events', 'HwIfInPfc3Pkt', 'rx0_xdp_tx_err', 'tx_queue_0_bytes']

  test.each<[QueryArguments, string[]]>([
    [{ rx: true }, [...rx, 'link_down_events']],
    [{ tx: true }, [...tx, 'link_down_events']],
    [{ rx: true, extended: true }, [...rx, 'link_down_events', 'HwIfInPfc3Pkt', 'rx0_xdp_tx_err']],
  ])('%j', async (args, expected) => expect(await listCounters(names, args)).toEqual(expected))

  test('shows the queues of a driver that has no totals', async () => {
    expect(await listCounters(['rx_queue_0_drops', 'tx_queue_0_drops'], { rx: true })).toEqual([
      'rx_queue_0_drops',
    ])
  })

  test('has lowercase keys in JSON', async () => {
    const { body } = await run('ethtool-stats', { 'physical-port': 'swp1', rx: true, json: true })
    expect(JSON.parse(body).ethtool_stats).toEqual([
      { hostname: 'leaf01', interface: 'swp1', hwifinoctets: 64, lastUpdated: time / 1000 },
    ])
  })
})

describe('show dom', () => {
  const rxPower = {
    values: [1, 0.08, 0, 1.75],
    highAlarm: 2,
    lowAlarm: 0.05,
    highWarning: 1.5,
    lowWarning: 0.1,
  }
  const data = new Map([['swp1', { rxPower, temperature: { values: [41.5] } }]])
  const samples = { optics: { leaf01: { time, data } } }

  test('compares each lane with the limits', async () => {
    const { rows } = await run('dom', { laser_rx_power: true }, samples)
    expect(rows[0]).toBe(
      'leaf01 | swp1 | laser_rx_power | 1 | 2 | 0.05 | 1.5 | 0.1 | 1 mW (0.00 dBm) | ok | 5s',
    )
    expect(rows.slice(1).map((row) => row.split(' | ').slice(8, 10).join())).toEqual([
      '0.08 mW (-10.97 dBm),low warning',
      '0 mW,low alarm',
      '1.75 mW (2.43 dBm),high warning',
    ])
    expect((await run('dom', { laser_rx_power: true, '1-32': '3' }, samples)).rows).toEqual([rows[2]])
  })

  test('does not call a value ok without limits', async () => {
    expect((await run('dom', { module_temp: true }, samples)).rows).toEqual([
      'leaf01 | swp1 | module_temp | - | - | - | - | 41.5 °C | unknown | 5s',
    ])
  })

  test('explains an empty result', async () => {
    expect((await run('dom', { module_voltage: true }, samples)).codes).toEqual(['no-optics'])
  })
})

describe('trace', () => {
  const args = { ip: '10.1.2.101', source: 'server01' }
  const buildSamples = (at: number) => ({
    interfaces: {
      leaf01: buildInterfaceSample(
        at,
        { swp1: { rx_drop: 241 }, swp51: { rx_bytes: 9, rx_drop: 48 }, swp9: { rx_errs: 5 } },
        235,
      ),
      spine02: buildInterfaceSample(at, { swp1: { rx_errs: 12, tx_drop: 2 } }, 235),
    },
  })
  const trace = (samples: FakeSamples, more = {}, reader = leafSpine().reader()) =>
    run('trace', { ...args, ...more }, samples, reader)

  test('adds the errors of the ports on its paths, and changes nothing else', async () => {
    const plain = await trace({})
    const withErrors = await trace(buildSamples(time))
    expect(withErrors.exit).toBe(0)
    expect(withErrors.body).toBe(`${plain.body}
Errors and drops on these paths:
  leaf01:swp1: 241 RX drops in the last 4m:0s (paths 1, 2)
  spine02:swp1: 12 RX errors, 2 TX drops in the last 4m:0s (path 2)
`)
    const { linkErrors, ...rest } = JSON.parse((await trace(buildSamples(time), { json: true })).body)
    expect(rest).toEqual(JSON.parse((await trace({}, { json: true })).body))
    expect(linkErrors[1]).toEqual({
      hostname: 'spine02',
      interface: 'swp1',
      paths: [2],
      seconds: 240,
      rxErrors: 12,
      rxDrops: 0,
      txErrors: 0,
      txDrops: 2,
    })
  })

  test('does not report old errors if a counter went back', async () => {
    const samples = { interfaces: { leaf01: buildSampleWithDecrease('swp1') } }
    expect((await trace(samples)).body).toBe((await trace({})).body)
  })

  test('ignores stale counters, and current ones in the past', async () => {
    expect((await trace(buildSamples(NOW - 100 * SECOND))).body).toBe((await trace({})).body)
    const reader = Object.assign(leafSpine().reader(), { health: async () => past })
    expect((await trace(buildSamples(time), {}, reader)).body).toBe((await trace({})).body)
  })
})
