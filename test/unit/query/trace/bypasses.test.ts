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

describe('IPVS', () => {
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
