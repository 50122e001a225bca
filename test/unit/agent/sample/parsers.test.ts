import { describe, expect, test } from 'vitest'
import { parseDriverCounters, toHardwareCounters } from '../../../../src/agent/sample/driver-counters.ts'
import { parseOptics } from '../../../../src/agent/sample/optics.ts'
import { PendingSamples } from '../../../../src/agent/sample/pending-samples.ts'
import { createTableSampler } from '../../../../src/agent/sample/table-sampler.ts'
import { sensorsSource } from '../../../../src/collect/linux/host/sensors.ts'
import { smonctlSource } from '../../../../src/collect/linux/host/smonctl.ts'
import { parseSampleDocument } from '../../../../src/protocol/stats/samples.ts'
import { recordingLog } from '../../../support/agent/helpers.ts'
import { handwritten } from '../../../support/tables/fixtures.ts'

/** The fixtures are written in the format of ethtool 6.1, not captured from modules. */
const parseModule = (text: string) => parseOptics(`port swp1\n${text}`).get('swp1')

describe('optics', () => {
  test('of an SFP module have one lane and four limits each', () => {
    expect(parseModule(handwritten('ethtool-m-sfp.txt'))).toEqual({
      rxPower: { values: [0.06], highAlarm: 2.5, lowAlarm: 0.04, highWarning: 2, lowWarning: 0.08 },
      txPower: { values: [0.55], highAlarm: 2, lowAlarm: 0.1, highWarning: 1.6, lowWarning: 0.2 },
      biasCurrent: { values: [6.5], highAlarm: 12, lowAlarm: 2, highWarning: 11, lowWarning: 3 },
      temperature: { values: [-2.5], highAlarm: 75, lowAlarm: -5, highWarning: 70, lowWarning: 0 },
      voltage: { values: [3.3], highAlarm: 3.63, lowAlarm: 2.97, highWarning: 3.465, lowWarning: 3.135 },
    })
  })

  test('of a QSFP module have four lanes, also if one is dark', () => {
    expect(parseModule(handwritten('ethtool-m-qsfp.txt'))).toMatchObject({
      rxPower: { values: [0.8, 0.81, 0, 0.83], lowAlarm: 0.04 },
      txPower: { values: [0.9, 0.91, 0.92, 0.93], highAlarm: 2 },
      biasCurrent: { values: [7, 7.1, 7.2, 7.3], highAlarm: 12 },
      temperature: { values: [41.25] },
    })
  })

  test('have no limits if the vendor left them at 0', () => {
    const text = handwritten('ethtool-m-sfp.txt').replace(/(threshold +: )-?[\d.]+/g, '$10.000')
    expect(parseModule(text)!.rxPower).toEqual({ values: [0.06] })
  })

  test('have only the pairs of limits that form a range', () => {
    const sfp = handwritten('ethtool-m-sfp.txt')
    const withoutWarnings = sfp.replace(/(warning threshold +: )-?[\d.]+/g, '$10.000')
    expect(parseModule(withoutWarnings)!.rxPower).toEqual({ values: [0.06], highAlarm: 2.5, lowAlarm: 0.04 })
    const erased = sfp.replace(/(threshold +: )-?[\d.]+/g, '$16.5535')
    expect(parseModule(erased)!.rxPower).toEqual({ values: [0.06] })
  })

  test.each([handwritten('ethtool-m-dac.txt'), 'netlink error: Operation not supported\n', ''])(
    'are absent without diagnostics: %#',
    (text) => expect(parseModule(text)).toBeUndefined(),
  )
})

describe('driver counters', () => {
  const ports = parseDriverCounters(`port swp1
NIC statistics:
     rx_crc_errors_phy: 3
     tx_multicast_phy: 0
     [0]: rx_ucast_packets: 9
       pkts tx: 1
       pkts tx: 2
Standard stats for swp1:
eth-mac-FrameCheckSequenceErrors: 4
port swp2
NIC statistics:
     peer_ifindex: 7
port swp3
`)

  test('keep their order, and get distinct names', () => {
    expect([...ports.keys()]).toEqual(['swp1', 'swp2'])
    expect(ports.get('swp1')).toEqual({
      names: [
        'rx_crc_errors_phy',
        'tx_multicast_phy',
        '[0]: rx_ucast_packets',
        'pkts tx',
        'pkts tx #2',
        'eth-mac-FrameCheckSequenceErrors',
      ],
      values: [3, 0, 9, 1, 2, 4],
    })
  })

  test('yield only the hardware counters that the driver has, preferring the standard ones', () => {
    expect([...toHardwareCounters(ports)]).toEqual([['swp1', { tx_multicast: 0, rx_crc_errors: 4 }]])
  })

  test('survive the encoding, in which ports share their names', () => {
    const pending = new PendingSamples(recordingLog())
    const data = new Map([...ports, ['swp4', ports.get('swp1')!]])
    pending.put('driver', data)
    const { text } = pending.take()[0]!
    expect(text.match(/tx_multicast_phy/g)).toHaveLength(1)
    expect(parseSampleDocument('driver', text)).toEqual(data)
    expect(pending.take()).toEqual([])
  })

  test('are not sent beyond the size limit', () => {
    const log = recordingLog()
    const pending = new PendingSamples(log)
    const names = Array.from({ length: 20_000 }, (_, i) => `rx_queue_${i}_packets`)
    expect(pending.put('driver', new Map([['eth0', { names, values: names.map(() => 0) }]]))).toBe(false)
    expect(pending.take()).toEqual([])
    expect(log.lines.join()).toContain('the driver sample exceeds the limit of 256 KiB')
  })
})

test('sensor readings combine hwmon and smond, without those that cannot be read', () => {
  const pending = new PendingSamples(recordingLog())
  const onSourceRead = createTableSampler(pending)
  const poll = (smonctl: string | undefined) => {
    onSourceRead(smonctlSource, smonctl)
    onSourceRead(sensorsSource, handwritten('hwmon.txt'))
    const sensors = parseSampleDocument('sensors', pending.take()[0]!.text)!
    return sensors.map(({ name, quantity, value }) => `${name} ${quantity} ${value}`)
  }
  const hwmon = [
    ...['coretemp-temp1 temperature 45', 'coretemp-temp2 temperature 91', 'coretemp-temp3 temperature 101'],
    ...['nvme-temp1 temperature 36.85', 'cpld_fans-fan1 fan 8200', 'cpld_fans-fan2 fan 1200'],
    ...['cpld_fans-fan4 fan 0', 'dps460-in1 voltage 229', 'dps460.2-in1 voltage 0'],
  ]
  const smond = [
    'Fan1 fan 6000',
    'Fan2 fan 900',
    'Temp1 temperature 81.5',
    'Temp2 temperature 90',
    'Volt1 voltage 0.9',
  ]
  expect(poll(handwritten('smonctl-from-documentation.json'))).toEqual([...hwmon, ...smond])
  expect(poll(undefined)).toEqual(hwmon)
  onSourceRead(sensorsSource, undefined)
  expect(pending.take()).toEqual([])
})
