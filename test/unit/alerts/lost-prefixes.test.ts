import { describe, expect, test } from 'vitest'
import { AlertPipeline } from '../../support/notifier/alert-pipeline.ts'
import { linkLocal } from '../../support/query/fake-network.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const ROUTERS = ['leaf01', 'leaf02', 'spine01', 'spine02']
const LAN = '10.1.2.0/24'
const AGGREGATE = '10.1.2.0/23'
const LINK = '10.9.0.0/24'

/** The other routers learn exactly these prefixes from leaf02, beside its loopback. */
function createNetwork(...prefixes) {
  const network = leafSpine().drop('route', ({ row }) => row.prefix === LAN && !row.origin)
  for (const router of ROUTERS)
    network.put('bgp', router, { vrf: 'default', peerName: 'swp51', state: 'established' })
  const up = [1, 2].map((n) => `${linkLocal(`spine0${n}`, 'swp1')}: swp5${n}`)
  for (const prefix of prefixes) {
    network.route('leaf01', prefix, up)
    for (const n of [1, 2]) network.route(`spine0${n}`, prefix, [`${linkLocal('leaf02', `swp5${n}`)}: swp2`])
  }
  return prefixes.includes(AGGREGATE)
    ? network.route('leaf02', AGGREGATE, [], { type: 'blackhole' })
    : network
}

async function change(before, after, seconds = 25) {
  const pipeline = await Object.assign(new AlertPipeline(await before.learn()), { isDated: true }).run(2)
  return pipeline.report(after).run(seconds)
}

const listOutages = ({ recorder }) => [...recorder.getState().outages.values()]
const listCritical = ({ pages }) => pages.filter((page) => page.startsWith('CRITICAL'))

test('a withdrawn default route affects the servers behind those that lack it, and not the exit', async () => {
  const withExit = (network) => {
    network.link('leaf02', 'swp9')
    for (const n of [1, 2])
      network.route('leaf01', `10.0.0.2${n}/32`, [`${linkLocal(`spine0${n}`, 'swp1')}: swp5${n}`])
    return network.route('leaf02', '0.0.0.0/0', ['192.0.2.1: swp9'], { protocol: 'static' })
  }
  const pipeline = await change(withExit(createNetwork(LAN, '0.0.0.0/0')), withExit(createNetwork(LAN)))
  expect(pipeline.pages).toEqual([
    expect.stringMatching(/^CRITICAL .*; affects Internet access from server01/),
  ])
  const [{ affected, paths }] = listOutages(pipeline)
  expect(affected.names).toEqual(['server01', 'leaf01', 'spine01', 'spine02'])
  expect(pipeline.alerts[0].affected).toContain('server01')
  expect(paths.flatMap(({ to }) => to.names)).toEqual(['0.0.0.0/0'])
})

test('a withdrawn loopback affects its router, and not the hosts whose replies to it are lost', async () => {
  const withdrawn = createNetwork(LAN).drop(
    'route',
    ({ hostname, row }) => row.prefix === '10.0.0.12/32' && hostname !== 'leaf02',
  )
  expect(listOutages(await change(createNetwork(LAN), withdrawn))).toMatchObject([
    { affected: { names: ['leaf02'] } },
  ])
})

test('a second subnet of the same router is a loss of its own', async () => {
  const withSubnets = (...prefixes) => {
    const network = createNetwork(LAN, ...prefixes)
    for (const n of [7, 8]) {
      network.link('leaf02', `swp${n}`)
      network.address('leaf02', `swp${n}`, `10.${n}.0.1/24`)
    }
    return network
  }
  const pipeline = await change(withSubnets('10.7.0.0/24', '10.8.0.0/24'), withSubnets('10.8.0.0/24'), 60)
  expect(listCritical(await pipeline.report(withSubnets()).run(25))).toHaveLength(2)
})

describe('an aggregate', () => {
  test('that is withdrawn affects the hosts in it', async () => {
    const pipeline = await change(createNetwork(AGGREGATE), createNetwork())
    expect(listCritical(pipeline)).toHaveLength(1)
    expect(listOutages(pipeline)[0].affected.names).toContain('server02')
  })

  test('that its parts replace loses nothing, also once its discard route is forgotten', async () => {
    const pipeline = await change(createNetwork(AGGREGATE), createNetwork(LAN), 140)
    await pipeline.failOver().run(10)
    expect([pipeline.pages, listOutages(pipeline)]).toEqual([[], []])
  })

  test('is lost if one part is not announced in its place', async () => {
    const addLan = (network) => {
      network.link('leaf02', 'swp2')
      return network.address('leaf02', 'swp2', '10.1.3.1/24')
    }
    const pipeline = await change(addLan(createNetwork(AGGREGATE)), addLan(createNetwork(LAN)))
    expect(listCritical(pipeline)).toHaveLength(1)
    expect(listOutages(pipeline)[0].affected.names).not.toContain('server02')
  })
})

test('the subnet of a link between two routers goes down with it, and that is no outage', async () => {
  const addLink = (network, state) => {
    network.routed('leaf01', 'swp7', 'leaf02', 'swp7', { state })
    network.address('leaf01', 'swp7', '10.9.0.1/24').address('leaf02', 'swp7', '10.9.0.2/24')
    return network.drop(
      'route',
      ({ hostname, row }) => row.prefix === LINK && hostname === 'leaf01' && !row.origin,
    )
  }
  const pipeline = await change(addLink(createNetwork(LAN, LINK), 'up'), addLink(createNetwork(LAN), 'down'))
  expect([pipeline.pages, listOutages(pipeline)]).toEqual([[expect.stringMatching(/^ERROR .*swp7/)], []])
})

describe('a host without an agent', () => {
  const createHost = (...prefixes) => {
    const network = createNetwork(...prefixes)
    network.link('leaf02', 'swp3')
    network.address('leaf02', 'swp3', '10.1.3.1/24')
    return network.neighbor('leaf02', 'swp3', '10.1.3.50', '02:00:00:00:10:50')
  }
  const learnHost = async (network) => (await network.learn()).learn()

  test('is the only one affected by its port, although both directions are lost', async () => {
    const shut = createHost(AGGREGATE).change('leaf02', 'swp3', { state: 'down', adminState: 'down' })
    const pipeline = await change(await learnHost(createHost(AGGREGATE)), shut)
    expect(pipeline.pages).toEqual(['CRITICAL leaf02 swp3 is shut down; affects 10.1.3.50'])
    expect(listOutages(pipeline)[0].affected.names).toEqual(['10.1.3.50'])
  })

  test.each([
    ['WARNING leaf02 swp3 is down', []],
    ['CRITICAL', ['10.1.3.51']],
  ])('whose port loses its carrier, and its subnet the route, is %s beside %j', async (page, others) => {
    const create = (...prefixes) =>
      others.reduce(
        (one, ip) => one.neighbor('leaf02', 'swp3', ip, '02:00:00:00:10:51'),
        createHost(...prefixes),
      )
    const off = create(LAN).change('leaf02', 'swp3', { state: 'down' })
    const { pages } = await change(await learnHost(create(LAN, '10.1.3.0/24')), off)
    expect(pages).toContainEqual(expect.stringMatching(`^${page}`))
    expect(pages.every((one) => one.startsWith('WARNING'))).toBe(others.length === 0)
  })

  test.each([
    ['10.1.4.0/23', 'WARNING leaf02 swp3 is down'],
    ['10.1.0.0/21', 'CRITICAL'],
  ])('whose port loses its carrier, and the aggregate %s its route, is %s', async (aggregate, page) => {
    const create = (...prefixes) => {
      const network = createNetwork(...prefixes)
      network.link('leaf02', 'swp3')
      network.address('leaf02', 'swp3', '10.1.4.1/24')
      return network.neighbor('leaf02', 'swp3', '10.1.4.50', '02:00:00:00:10:50')
    }
    // The wider aggregate is also the only route to the LAN of server02.
    const others = aggregate === '10.1.4.0/23' ? [LAN] : []
    const on = create(aggregate, ...others).route('leaf02', aggregate, [], { type: 'blackhole' })
    const off = create(...others).change('leaf02', 'swp3', { state: 'down' })
    const { pages } = await change(await learnHost(on), off)
    expect(pages).toContainEqual(expect.stringMatching(`^${page}`))
    expect(pages.every((one) => one.startsWith('WARNING'))).toBe(others.length > 0)
  })

  test('is named when the route to its subnet is withdrawn', async () => {
    const pipeline = await change(await learnHost(createHost(LAN, '10.1.3.0/24')), createHost(LAN))
    expect(pipeline.pages).toEqual([expect.stringMatching(/^CRITICAL .*; affects .*10.1.3.50$/)])
  })
})
