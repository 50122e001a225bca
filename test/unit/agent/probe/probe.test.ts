import { describe, expect, it } from 'vitest'
import { buildFpingCommand } from '../../../../src/agent/probe/fping.ts'
import { LocalNetwork } from '../../../../src/agent/probe/local-network.ts'
import { PairTracker } from '../../../../src/agent/probe/pair-tracker.ts'
import { assignedPairsSchema } from '../../../../src/protocol/agent/probe-assignment.ts'
import { addressTable } from '../../../../src/tables/l3/address.ts'
import { routeTable } from '../../../../src/tables/l3/route.ts'
import { createRowSink } from '../../../support/agent/helpers.ts'

/** Returns the distinct successive results. `!` is a reply and `.` a miss, as a router's ping prints them. */
function track(probes: string, rtts: readonly number[] = [0.1]): string[] {
  const tracker = new PairTracker()
  const results = [...probes].map((probe, i) => {
    if (probe === '!') tracker.recordReply(rtts[i % rtts.length]!)
    else tracker.recordMiss()
    return Object.values(tracker.result).join(' ').trim()
  })
  return results.filter((result, i) => result !== results[i - 1])
}

describe('PairTracker', () => {
  it('never calls a pair down that has not answered', () => {
    expect(track('.'.repeat(50))).toEqual(['unknown'])
    expect(track('........!!')).toEqual(['unknown', 'ok 0 1'])
  })

  it('is down after four misses, and ok at the first reply', () => {
    expect(track('!!....!!')).toEqual(['ok 0 1', 'down 100', 'ok 0 1'])
  })

  it('stays quiet through occasional loss and jitter around a step', () => {
    expect(track('!!!!!!!!!!!!!!.'.repeat(10), [1.1, 0.9, 40, 1.2])).toEqual(['ok 0 2'])
  })

  it('follows sustained loss, and clears with hysteresis', () => {
    const losses = track('!!.'.repeat(20) + '!'.repeat(30))
    expect(losses).toEqual(['ok 0 1', 'lossy 10 1', 'lossy 25 1', 'lossy 10 1', 'ok 0 1'])
  })

  it('keeps a restored pair down until it answers', () => {
    const tracker = new PairTracker({ state: 'down', lossPercent: 100, rttMs: null })
    tracker.recordMiss()
    expect(tracker.result.state).toBe('down')
    tracker.recordReply(3)
    expect(tracker.result).toEqual({ state: 'ok', lossPercent: 0, rttMs: 5 })
  })
})

it('finds the gateways of default and static routes, each with a source address on its subnet', () => {
  const network = new LocalNetwork()
  const sink = network.tap(createRowSink())
  const route = (vrf: string, prefix: string, protocol: string, ...nexthops: string[]) => ({
    vrf,
    prefix,
    type: 'unicast',
    metric: 0,
    protocol,
    nexthops,
  })
  sink.onRows(addressTable, [
    { address: '10.0.1.2/24', interface: 'eth1', vrf: 'default' },
    { address: '10.0.2.2/24', interface: 'eth2', vrf: 'red' },
  ])
  const staticRoute = route('default', '10.8.0.0/16', 'static', '10.0.1.8: eth1')
  sink.onRows(routeTable, [
    staticRoute,
    route('default', '10.9.0.0/16', 'bgp', '10.0.1.9: eth1'),
    route('default', '0.0.0.0/0', 'bgp', '10.0.0.5: br4001'),
    route('red', '0.0.0.0/0', 'bgp', '10.0.2.1: eth2'),
  ])
  const list = () => network.gateways.map(({ vrf, source, target }) => `${vrf} ${source} ${target}`)
  expect(list()).toEqual(['red 10.0.2.2 10.0.2.1', 'default 10.0.1.2 10.0.1.8'])
  sink.update(routeTable, [staticRoute], [])
  expect(list()).toEqual(['red 10.0.2.2 10.0.2.1'])
})

it('probes a static gateway outside the prefix of its interface, but not the VTEP of a learned route', () => {
  const network = new LocalNetwork()
  const sink = network.tap(createRowSink())
  sink.onRows(addressTable, [{ address: '192.0.2.77/32', interface: 'eth1', vrf: 'default' }])
  const route = { vrf: 'default', prefix: '0.0.0.0/0', type: 'unicast' }
  sink.onRows(routeTable, [
    { ...route, metric: 0, protocol: 'boot', nexthops: ['203.0.113.1: eth1'] },
    { ...route, metric: 20, protocol: 'bgp', nexthops: ['10.0.0.5: eth1'] },
    { ...route, metric: 30, protocol: 'boot', nexthops: ['169.254.1.1: eth1'] },
  ])
  expect(network.gateways).toMatchObject([{ source: '192.0.2.77', target: '203.0.113.1' }])
})

it('binds fping to the VRF and the source address', () => {
  expect(
    buildFpingCommand({ vrf: 'red', source: '10.0.2.2', targets: ['10.0.2.1', '10.0.2.3'] }).join(' '),
  ).toBe('fping -l -Q 1 -p 2500 -t 1000 -i 1125 -S 10.0.2.2 -I red -- 10.0.2.1 10.0.2.3')
})

it('rejects an assignment that is too large or names anything but unicast addresses', () => {
  const pair = { vrf: 'default', source: '10.0.0.1', target: '10.0.0.2', targetHostname: 'h2', kind: 'host' }
  const targets = ['-g', 'example.org', '10.0.0.0/8', '127.0.0.1', '224.0.0.1', 'ff02::1', '255.255.255.255']
  const invalid = [
    ...targets.map((target) => [{ ...pair, target }]),
    ...['169.254.0.1', '2001:db8::1'].map((target) => [{ ...pair, target }]),
    [{ ...pair, source: '2001:db8::1', target: '::ffff:224.0.0.1' }],
    [{ ...pair, vrf: '../x' }],
    Array(21).fill(pair),
    Array.from({ length: 7 }, (_, i) => ({ ...pair, source: `10.0.1.${i}` })),
  ]
  expect(assignedPairsSchema.safeParse([pair]).success).toBe(true)
  expect(invalid.filter((pairs) => assignedPairsSchema.safeParse(pairs).success)).toEqual([])
})
