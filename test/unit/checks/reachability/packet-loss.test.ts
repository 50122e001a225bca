import { describe, expect, it } from 'vitest'
import { locateLoss } from '../../../../src/network/loss/locate.ts'
import { PlaceIndex } from '../../../../src/network/loss/places.ts'
import { listNumbers, readLimit } from '../../../support/limits.ts'
import { AlertPipeline } from '../../../support/notifier/alert-pipeline.ts'
import { listFindings } from '../../../support/query/check-findings.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'
import { addProbe, addRetransmissions, LARGE, LOSSY } from '../../../support/query/measurements.ts'
import { leafSpine, overlay, wideLeafSpine } from '../../query/trace/helpers.ts'

const UPLINK = 'leaf02 swp51 to spine01 swp2'
const loseOnUplink = (network, percent = 5) =>
  network.cableBalance('spine01:swp2', 'leaf02:swp51', 'lossy', percent)
const check = (network) => listFindings(network, 'reachability')

async function showLinks(network, hostname?) {
  // A cable that nothing is configured to use is not listed.
  for (const { hostname: node, row } of network.rows('lldp'))
    if (row.interface.startsWith('swp5'))
      network.put('bgp', node, { vrf: 'default', peerName: row.interface, state: 'established' })
  const { body } = await show(
    { question: 'packet-loss', hostname, args: { json: true } },
    network.reader(),
    NOW,
  )
  return JSON.parse(body).links.map((link) =>
    ['hostname', 'interface', 'state', 'counters', 'probes', 'retransmissions']
      .map((key) => link[key])
      .join(' '),
  )
}

describe('locateLoss', () => {
  const index = new PlaceIndex()
  const toPlaces = (text) => new Set([...text].map((name) => index.getNode(name)))
  const locate = (paths, cleared = '') =>
    locateLoss(
      paths.map((path) => ({ places: toPlaces(path) })),
      toPlaces(cleared),
    ).map(({ candidates }) => candidates.map(({ name }) => name).join(''))

  it.each([
    ['the place that all have in common', ['abx', 'cxd', 'xe'], '', ['x']],
    ['the candidates that it cannot tell apart', ['axyb', 'cxyd'], '', ['xy']],
    ['two faults', ['ax', 'bx', 'cy', 'dy'], '', ['x', 'y']],
    ['proven places, not the one that most paths may cross', ['x', 'y', 'xs', 'ys', 'xys'], '', ['x', 'y']],
    ['no place that is cleared', ['axyb', 'cxyd'], 'x', ['y']],
    ['cleared places if no other is left', ['axyb', 'cxyd'], 'abcdxy', ['xy']],
  ])('names %s', (_, paths, cleared, expected) => {
    expect(locate(paths, cleared)).toEqual(expected)
  })
})

describe.each([
  ['a routed network', leafSpine],
  ['the underlay of a VXLAN tunnel', overlay],
])('loss in %s', (_, create) => {
  it('is on the cable whose counters show it, if probes across it agree', async () => {
    const network = addProbe(loseOnUplink(create()), 'server01', 'server02', LOSSY)
    expect(await check(network)).toEqual([
      `leaf02: probes lose packets through this node, between server01, server02; the fault is on the link ${UPLINK}`,
      `leaf02: ${UPLINK} loses about 5% of the packets toward leaf02, by its counters and by probes`,
    ])
  })

  it('needs no probe if retransmissions agree', async () => {
    const network = addRetransmissions(loseOnUplink(create(), 1), 'server01', 'server02')
    expect(await check(network)).toEqual([
      `leaf02: ${UPLINK} loses about 1% of the packets toward leaf02, by its counters and by TCP retransmissions`,
    ])
  })

  it('has as candidates what all lossy probes may cross', async () => {
    expect(await check(addProbe(create(), 'leaf01', 'leaf02', LARGE))).toEqual([
      'leaf01: probes lose only large packets between this node and leaf02; candidates: leaf01, leaf02, spine01, spine02, leaf01 swp51 to spine01 swp1 and 3 more',
    ])
  })
})

describe('one passive sign', () => {
  it.each([
    ['counters', () => loseOnUplink(leafSpine()), `the link ${UPLINK}`],
    ['retransmissions', () => addRetransmissions(leafSpine(), 'server01', 'server02'), 'TCP from server01'],
    [
      'two signs on different paths',
      () => addRetransmissions(loseOnUplink(leafSpine()), 'server01', 'leaf01'),
      `the link ${UPLINK}, TCP from server01`,
    ],
  ])('is a suspicion, and fails nothing: %s', async (_, create, places) => {
    const { exit = 0, warnings } = await show(
      { question: 'check-reachability', args: {} },
      create().reader(),
      NOW,
    )
    expect(exit).toBe(0)
    expect(warnings).toContainEqual(expect.objectContaining({ code: 'loss-suspected', facts: { places } }))
  })
})

describe('probes that get no reply', () => {
  const cutOff = () => {
    const network = addProbe(leafSpine(), 'server01', 'server02', { state: 'down' })
    return addProbe(addProbe(network, 'leaf01', 'leaf02'), 'server01', 'leaf02')
  }

  it('are not explained by a cable that loses a few packets', async () => {
    const findings = await check(addProbe(loseOnUplink(cutOff(), 1), 'leaf02', 'server02', { state: 'down' }))
    expect(findings).toEqual([
      'server02: probes get no reply between this node and leaf02, server01; candidates: server02, leaf02 swp1 to server02 eth1',
    ])
  })

  it('are not refuted by the last results of the node that is cut off', async () => {
    const network = addProbe(cutOff(), 'leaf02', 'server02', { state: 'down' })
    expect(await check(addProbe(network, 'server02', 'server01'))).toEqual([
      expect.stringContaining('candidates: server02, leaf02 swp1 to server02 eth1'),
    ])
  })
})

it('names each of two lossy cables', async () => {
  const network = loseOnUplink(leafSpine()).cableBalance('server01:eth1', 'leaf01:swp1', 'lossy', 10)
  expect(await check(addRetransmissions(network, 'server01', 'server02'))).toEqual([
    expect.stringContaining('leaf01 swp1 to server01 eth1 loses about 10% of the packets toward leaf01'),
    expect.stringContaining(`${UPLINK} loses about 5%`),
  ])
})

describe('beyond a limit', () => {
  it('probes still fail, and are blamed on their ends', async () => {
    const network = loseOnUplink(leafSpine())
    const pair = { source: '10.1.1.101', target: '10.1.2.101', targetHostname: 'server02', ...LOSSY }
    const limit = readLimit('MAX_FOLLOWED_MEASUREMENTS')
    for (const n of listNumbers(limit)) network.put('probe', 'server01', { vrf: `vrf${n}`, ...pair })
    expect(await check(addProbe(network, 'server01', 'server02', LOSSY))).toEqual([
      'server01: probes lose packets between this node and server02',
    ])
  })

  it('the pairs across many spines are still one alert, whose conditions list only some places', async () => {
    const limit = readLimit('MAX_DIAGNOSED_PLACES')
    const pipeline = new AlertPipeline(addProbe(wideLeafSpine(limit), 'server01', 'server02', LOSSY))
    await pipeline.run(10)
    const probes = [...pipeline.tracker.getState().conditions.values()].filter(
      ({ condition }) => condition.diagnosis.kind === 'probe',
    )
    expect(probes.map(({ condition }) => condition.diagnosis.places.length)).toEqual([limit])
    expect(pipeline.pages.filter((page) => page.includes('probes'))).toHaveLength(1)
  })
})

describe('show packet-loss', () => {
  it('does not show a link without a sign as good', async () => {
    const network = leafSpine()
      .cableBalance('server01:eth1', 'leaf01:swp1', 'normal')
      .cableBalance('leaf01:swp1', 'server01:eth1', 'normal')
      .cableBalance('leaf01:swp51', 'spine01:swp1', 'normal')
    expect(await showLinks(network, 'leaf01')).toEqual([
      'leaf01 swp51 unwatched idle off off',
      'leaf01 swp52 unwatched idle off off',
      'leaf01 swp1 ok normal off off',
    ])
  })

  it('tells the links that probes must cross from those that they may', async () => {
    expect(await showLinks(addProbe(leafSpine(), 'server01', 'leaf02'), 'leaf01')).toEqual([
      'leaf01 swp51 unwatched idle possible off',
      'leaf01 swp52 unwatched idle possible off',
      'leaf01 swp1 ok idle ok off',
    ])
  })

  it('lists a suspicion, and then its confirmation, first', async () => {
    const network = loseOnUplink(leafSpine())
    expect((await showLinks(network))[0]).toBe('leaf02 swp51 suspected lossy off off')
    addRetransmissions(network, 'server01', 'server02')
    expect((await showLinks(network)).slice(0, 2)).toEqual([
      'leaf02 swp51 lossy lossy off lossy',
      'leaf01 swp1 unwatched idle off on',
    ])
  })
})
