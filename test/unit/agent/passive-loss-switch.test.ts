import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { PassiveLossSwitch } from '../../../src/agent/passive-loss-switch.ts'
import { MasterClock } from '../../../src/agent/sample/master-clock.ts'
import { PacketSampler } from '../../../src/agent/sample/packet-sampler.ts'
import { PortMeter } from '../../../src/agent/sample/port-meter.ts'
import {
  encodeMonitoredAddresses,
  PASSIVE_LOSS_OFF,
} from '../../../src/protocol/agent/monitored-addresses.ts'
import { TICK_MS } from '../../../src/protocol/stats/packet-counts.ts'
import { createTempDir } from '../../support/agent/helpers.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

test('the counters are read and sent only while the master has passive-loss on', () => {
  const meter = new PortMeter(createTempDir())
  const readLines = vi.spyOn(meter, 'readLines').mockReturnValue(new Map())
  const put = vi.fn(() => true)
  const sampler = new PacketSampler({ put }, new MasterClock(), meter)
  const passiveLoss = new PassiveLossSwitch({ start() {} }, [sampler], { warning: expect.unreachable })
  const observe = () => {
    readLines.mockClear()
    put.mockClear()
    vi.advanceTimersByTime(9 * TICK_MS)
    return { isRead: readLines.mock.calls.length > 0, isSent: put.mock.calls.length > 0 }
  }

  passiveLoss.start()
  expect(observe()).toEqual({ isRead: false, isSent: false })
  passiveLoss.onAddresses(`v1 ${encodeMonitoredAddresses(['10.0.0.1'])}`)
  expect(observe()).toEqual({ isRead: true, isSent: true })
  passiveLoss.onAddresses(PASSIVE_LOSS_OFF)
  expect(observe()).toEqual({ isRead: false, isSent: false })
})
