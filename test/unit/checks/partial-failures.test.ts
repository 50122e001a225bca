import { describe, expect, it } from 'vitest'
import type { Row } from '../../../src/tables/core/table.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import type { FakeNetwork } from '../../support/query/fake-network.ts'
import { twoSites } from '../../support/query/tunnel-network.ts'
import { centralGateway, leafSpine, overlay } from '../query/trace/helpers.ts'

describe('Subnet MTU', () => {
  /** Sets both ends of each server's cable, so that no link has a mismatch. */
  function setHostMtus(network: FakeNetwork, ...mtus: number[]): FakeNetwork {
    for (const [i, mtu] of mtus.entries())
      network
        .change(`server0${i + 1}`, 'eth1', { mtu })
        .change(`leaf0${i + 1}`, 'swp1', { mtu })
        .settings(`server0${i + 1}`, 'eth1', { ipv4Forwarding: false })
    return network
  }
  const check = async (network: FakeNetwork) =>
    (await listFindings(network, 'mtu')).filter((finding) => finding.includes(' than that of '))

  it('fails a host that differs from another across VXLAN', async () => {
    expect(await check(setHostMtus(overlay(), 1500, 9000))).toEqual([
      'server02: MTU 9000 is larger than that of server01 eth1 (1500) in 172.16.10.0/24',
    ])
  })

  it('passes a jumbo gateway, and fails one that is smaller than its hosts', async () => {
    expect(await check(setHostMtus(centralGateway(), 1500, 1500))).toEqual([])
    const network = setHostMtus(centralGateway(), 9000, 9000).change('leaf02', 'vlan10', { mtu: 1500 })
    expect(await check(network)).toEqual([
      'leaf02: MTU 1500 is smaller than that of server01 eth1 (9000) in 172.16.10.0/24',
    ])
  })

  it('fails a host below 1500 behind a larger gateway, unless LLDP shows its cable', async () => {
    const network = twoSites('gre', true).change('h1', 'eth1', { mtu: 1300 })
    network
      .settings('h1', 'eth1', { ipv4Forwarding: false })
      .settings('site1', 'eth2', { ipv4Forwarding: true })
    expect(await check(network)).toEqual([])
    expect(await check(network.drop('lldp', () => true))).toEqual([
      'h1: MTU 1300 is smaller than that of site1 eth2 (9216) in 10.1.0.0/24',
    ])
    expect(await check(network.change('h1', 'eth1', { mtu: 1500 }))).toEqual([])
  })

  it('passes separate segments that use the same subnet', async () => {
    const network = setHostMtus(overlay(), 1500, 9000).change('leaf02', 'swp1', { vlans: ['30'], pvid: 30 })
    expect(await check(network)).toEqual([])
  })

  it('fails the smaller end of a link between routers, unless LLDP shows the cable', async () => {
    const network = twoSites('gre', true).change('site1', 'eth1', { mtu: 1300 })
    for (const node of ['site1', 'isp']) network.settings(node, 'eth1', { ipv4Forwarding: true })
    expect(await check(network)).toEqual([])
    expect(await check(network.drop('lldp', () => true))).toEqual([
      'site1: MTU 1300 is smaller than that of isp eth1 (9216) in 192.0.1.0/24',
    ])
  })

  it('does not take a node of an earlier release for a host', async () => {
    expect(await check(setHostMtus(overlay(), 1500, 9000).drop('forwarding', () => true))).toEqual([])
  })
})

describe('Host Port MTU', () => {
  const build = (hostMtu: number, portMtu: number) =>
    overlay()
      .drop('lldp', ({ hostname, row }) => hostname === 'server01' || row.peerHostname === 'server01')
      .change('server01', 'eth1', { mtu: hostMtu })
      .change('leaf01', 'swp1', { mtu: portMtu })
  const check = async (network: FakeNetwork) =>
    (await listFindings(network, 'mtu')).filter((finding) => finding.includes('has learned'))

  it('fails a port that is too small for a host without LLDP', async () => {
    expect(await check(build(9216, 9000))).toEqual([
      'leaf01: MTU 9000 is smaller than that of server01 eth1 (9216), whose MAC address this port has learned',
    ])
  })

  it('passes a port that is large enough, or that leads elsewhere', async () => {
    expect(await check(build(9000, 9000))).toEqual([])
    expect(await check(build(1500, 9216))).toEqual([])
    expect(await check(build(9216, 9000).drop('mac', ({ row }) => row.egressPort === 'swp1'))).toEqual([])
  })
})

describe('Queue Drops', () => {
  const QUEUE = { kind: 'qdisc', name: 'tbf', hook: 'egress', family: 'any', drops: 'some', lossPercent: 10 }
  const check = (network: FakeNetwork, port: string, fields: Row = {}) =>
    listFindings(network.put('filter', 'leaf01', { ...QUEUE, interface: port, ...fields }), 'reachability')

  it('fails a queue or a policer between monitored nodes, without probes', async () => {
    expect(await check(leafSpine(), 'swp51')).toEqual([
      'leaf01: the queue (tbf) of leaf01 swp51 keeps dropping about 10% of its packets',
    ])
    expect(await check(leafSpine(), 'swp1', { kind: 'tc', name: 'filter', hook: 'ingress' })).toEqual([
      'leaf01: the policer of leaf01 swp1 keeps dropping about 10% of its packets',
    ])
  })

  it('finds a host without LLDP by its subnet or its MAC address', async () => {
    for (const network of [leafSpine(), overlay()]) {
      network.drop('lldp', ({ hostname, row }) => [hostname, row.peerHostname].includes('server01'))
      expect(await check(network, 'swp1')).toContainEqual(expect.stringContaining('keeps dropping'))
    }
  })

  it('passes occasional drops, and a limit toward something that is not monitored', async () => {
    expect(await check(leafSpine(), 'swp51', { lossPercent: null })).toEqual([])
    const network = leafSpine()
    for (const leaf of ['leaf01', 'leaf02']) {
      network.link(leaf, 'docker0', { type: 'bridge' })
      network.address(leaf, 'docker0', '172.17.0.1/16')
    }
    expect(await check(network, 'docker0')).toEqual([])
  })
})
