import { describe, expect, it } from 'vitest'
import { parseVirtualServices } from '../../../../src/collect/linux/filter/ipvs.ts'
import { listSonicAsics, listTcxPrograms } from '../../../../src/collect/linux/filter/unread-filters.ts'
import type { FakeNetwork } from '../../../support/query/fake-network.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { ask, listFlows, parseRule, putSocket } from '../../../support/query/flows.ts'
import { leafSpine, trace, traceJson } from './helpers.ts'

const SOURCE = '10.1.1.101'
const TARGET = '10.1.2.101'

const attach = (network: FakeNetwork, hostname: string, hook: string) =>
  network.put('filter', hostname, listTcxPrograms(`${hook}\n`, [])[0]!)
const serve = (network: FakeNetwork, hostname = 'server02') =>
  network.put('ruleset', hostname, parseVirtualServices('TCP  0A010265:0050 rr \n')[0]!)
const block = () => putChain(leafSpine(), 'leaf01', 'forward', [`ip daddr ${TARGET} drop`])
const check = async (network: FakeNetwork, rule: string) =>
  ask(network, 'check-reachability', await parseRule(rule), { tests: '3' })
const checkAll = async (network: FakeNetwork, rule: string) =>
  ask(network, 'check-reachability', await parseRule(rule))

/** Returns the verdict of the first path, with the code of what leaves it unverified or incomplete. */
async function judge(network: FakeNetwork, port?: number): Promise<string> {
  const [path] = (await traceJson(network, TARGET, SOURCE, port ? { 'dst-port': `${port}` } : {})).paths
  const doubt = path.warnings.find(({ sentence }) => sentence === path.unverified) ?? path.unknown?.[0]
  return `${path.verdict} ${doubt?.code ?? ''}`.trim()
}

describe('an eBPF program', () => {
  it('leaves the paths that meet it unverified', async () => {
    expect(await judge(attach(leafSpine(), 'leaf01', 'swp1 ingress'))).toBe('delivered filter-present')
    expect(await judge(attach(leafSpine(), 'leaf01', 'swp9 ingress'))).toBe('delivered')
  })

  it('is assumed on a netkit device', async () => {
    const network = block()
    const { row } = network
      .rows('link')
      .find((one) => one.hostname === 'leaf01' && one.row.interface === 'swp1')!
    network.drop('link', (one) => one.row === row).put('link', 'leaf01', { ...row, kind: 'netkit' })
    expect(await judge(network)).toBe('delivered drop-bypassed')
  })

  it.each([
    ['leaf01', 'swp1 ingress', 'delivered drop-bypassed', 'passed'],
    ['leaf01', 'swp1 egress', 'dropped', 'failed'],
    ['leaf01', 'swp51 ingress', 'dropped', 'failed'],
    ['leaf02', 'swp1 ingress', 'dropped', 'failed'],
  ])('on %s %s: a drop is %s, and its rule has %s', async (hostname, hook, outcome, verdict) => {
    const network = block()
    const rule = `from: server01, reach: ${TARGET}`
    expect((await check(network, rule)).verdict).toBe('failed')
    attach(network, hostname, hook)
    expect([await judge(network), (await check(network, rule)).verdict]).toEqual([outcome, verdict])
  })

  it('bypasses the input hook only for a node port', async () => {
    const network = attach(putChain(leafSpine(), 'server02', 'input', ['drop']), 'server02', 'eth1 ingress')
    expect([await judge(network), await judge(network, 22), await judge(network, 30_080)]).toEqual([
      'dropped',
      'dropped',
      'delivered drop-bypassed',
    ])
  })

  it('may take a packet that its node cannot route', async () => {
    const network = leafSpine().route('leaf01', `${TARGET}/32`, [], { type: 'blackhole' })
    expect(await judge(attach(network, 'leaf01', 'swp51 ingress'))).toBe('dropped')
    expect(await judge(attach(network, 'leaf01', 'swp1 ingress'))).toBe('unknown program-unknown')
  })

  it.each(['', ', port: 443'])('is named by a never rule%s, which does not fail', async (port) => {
    const rules = await parseRule(`from: server01, never: ${TARGET}${port}`)
    const result = await ask(attach(block(), 'leaf01', 'swp1 ingress'), 'check-reachability', rules)
    expect([(await ask(block(), 'check-reachability', rules)).verdict, result.verdict]).toEqual([
      'passed',
      'passed',
    ])
    expect(JSON.stringify(result)).toContain('an eBPF program on swp1')
  })
})

describe('a routing drop behind an eBPF program', () => {
  const SERVICE = '192.0.2.10'

  /** leaf01 discards an address, or sends it back and forth with spine01, and has a program on its way. */
  function build(drop: string, ip: string, port: string, dataPlane?: string): FakeNetwork {
    const network = attach(leafSpine(), 'leaf01', `${port} ingress`)
    const { row } = network
      .rows('link')
      .find((one) => one.hostname === 'leaf01' && one.row.interface === 'lo')!
    if (dataPlane) network.put('link', 'leaf01', { ...row, interface: dataPlane, kind: 'veth' })
    if (drop === 'blackhole') return network.route('leaf01', `${ip}/32`, [], { type: 'blackhole' })
    const copyRoute = (hostname: string, prefix: string) => {
      const route = network
        .rows('route')
        .find((one) => one.hostname === hostname && one.row.prefix === prefix)!
      network.put('route', hostname, { ...route.row, prefix: `${ip}/32` })
    }
    copyRoute('leaf01', '10.1.2.0/24')
    for (const spine of ['spine01', 'spine02']) copyRoute(spine, '10.1.1.0/24')
    return network
  }

  it.each([
    ['blackhole', SERVICE, 'swp1', 'cilium_host', 'passed'],
    ['blackhole', SERVICE, 'swp1', 'bpfin.cali', 'passed'],
    ['loop', SERVICE, 'swp1', 'cilium_host', 'passed'],
    ['blackhole', SERVICE, 'swp1', undefined, 'failed'],
    ['loop', SERVICE, 'swp1', undefined, 'failed'],
    ['blackhole', SERVICE, 'swp51', 'cilium_host', 'failed'],
    ['blackhole', TARGET, 'swp1', 'cilium_host', 'failed'],
  ])(
    'in a %s for %s, with the program on %s and %s: a rule has %s',
    async (drop, ip, port, plane, verdict) => {
      const network = build(drop, ip, port, plane)
      for (const packet of ['', ', port: 443']) {
        const reach = await checkAll(network, `from: server01, reach: ${ip}${packet}`)
        const never = await checkAll(network, `from: server01, never: ${ip}${packet}`)
        expect([reach.verdict, never.verdict]).toEqual([verdict, 'passed'])
        for (const result of [reach, never])
          expect(JSON.stringify(result).includes('unless an eBPF program')).toBe(verdict === 'passed')
      }
    },
  )
})

describe('IPVS', () => {
  it.each([
    ['server01', 'leaf01', 80, 'unknown ipvs-unknown', 'passed'],
    ['server01', 'leaf01', 22, 'dropped', 'failed'],
    ['server01', 'server01', 80, 'dropped', 'failed'],
    ['leaf01', 'leaf01', 80, 'dropped', 'failed'],
  ])('on %s: a routing drop on %s for port %i is %s', async (balancer, router, port, outcome, verdict) => {
    const network = serve(leafSpine(), balancer).route(router, `${TARGET}/32`, [], { type: 'blackhole' })
    const result = await checkAll(network, `from: server01, reach: ${TARGET}, port: ${port}`)
    expect([await judge(network, port), result.verdict]).toEqual([outcome, verdict])
  })

  it('leaves only its services unverified', async () => {
    const network = serve(leafSpine())
    expect([await judge(network, 80), await judge(network, 22), await judge(network)]).toEqual([
      'delivered ipvs-service',
      'delivered',
      'delivered',
    ])
  })

  it("comes after the input chains, and before those of a node's own packets", async () => {
    const drop = (hostname: string, hook: string) =>
      serve(putChain(leafSpine(), hostname, hook, ['drop']), hostname)
    expect(await judge(drop('server02', 'input'), 80)).toBe('dropped')
    expect(await judge(drop('server01', 'output'), 80)).toBe('delivered drop-bypassed')
    expect(await judge(drop('server01', 'output'), 22)).toBe('dropped')
  })

  it('needs no listener', async () => {
    const network = leafSpine()
    putSocket(network, 'server02', 'complete')
    const rules = await parseRule(`from: server01, reach: ${TARGET}, port: 80`)
    expect(await listFlows(network, rules)).toEqual([expect.stringContaining('not listening')])
    expect(await listFlows(serve(network), rules)).toEqual([expect.stringMatching(/unverified: .*IPVS/)])
  })
})

it("SONiC's ASIC leaves a path unverified, and bypasses no drop", async () => {
  const [asic] = listSonicAsics('asic_type: broadcom')
  const network = leafSpine().put('filter', 'leaf01', asic!)
  expect(await judge(network)).toBe('delivered asic-unread')
  expect((await trace(network, TARGET, SOURCE)).exit).toBe(0)
  expect((await check(network, `from: server01, reach: ${TARGET}`)).verdict).toBe('passed')
  expect(await judge(block().put('filter', 'leaf01', asic!))).toBe('dropped')
})
