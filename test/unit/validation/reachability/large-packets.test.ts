import { describe, expect, it } from 'vitest'
import { runCheck } from '../../../support/limits.ts'
import { listPages } from '../../../support/notifier/change-pages.ts'
import { createEdgeNetwork, DB } from '../../../support/query/edge-network.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { twoSites } from '../../../support/query/tunnel-network.ts'
import { leafSpine } from '../../query/trace/helpers.ts'

const CLAMP = 'tcp flags syn tcp option maxseg size set rt mtu'
const NO_ERRORS = 'icmp type destination-unreachable drop'

const listReasons = async (network) => (await runCheck(network, 'reachability')).reasons

/** Hosts with an MTU of 1500 at both ends of a tunnel of 1420. */
function createSites({ input = [NO_ERRORS], forward = [], hostMtu = 1500, type = 'gre' } = {}) {
  const network = twoSites(type, true)
  for (const n of [1, 2])
    network.change(`h${n}`, 'eth1', { mtu: hostMtu }).change(`site${n}`, 'eth2', { mtu: hostMtu })
  putChain(network, 'h1', 'input', input)
  return putChain(network, 'site2', 'forward', forward)
}

describe('a path that is smaller than its hosts', () => {
  it.for(['gre', 'wireguard'])('is a black hole without its ICMP error and a clamp: %s', async (type) => {
    expect(await listReasons(createSites({ type }))).toEqual([
      expect.stringMatching(/^large TCP packets from h1 are lost: site1 tun0 carries only 1420 bytes.* h1 /),
    ])
  })

  it.for([
    [['ip protocol icmp drop'], 1],
    [['icmp type destination-unreachable icmp code frag-needed drop'], 1],
    [['-p icmp -m icmp --icmp-type 3 -j DROP'], 1],
    [['-p icmp -m icmp --icmp-type 3/4 -j DROP'], 1],
    [['ct state established accept', 'ip protocol icmp drop'], 1],
    [['ct state established,related accept', 'ip protocol icmp drop'], 0],
    [['-p icmp -m icmp --icmp-type 3/1 -j DROP'], 0],
    [['icmp type echo-request drop'], 0],
    [['ip protocol icmp limit rate 10/second accept', 'ip protocol icmp drop'], 0],
  ])('behind the rules %j has %i black holes', async ([input, count]) => {
    expect(await listReasons(createSites({ input }))).toHaveLength(count)
  })

  it.for([
    [CLAMP, 0],
    [`oifname "tun0" ${CLAMP}`, 0],
    [`oifname "eth1" ${CLAMP}`, 1],
    ['tcp flags syn tcp option maxseg size set 1380', 0],
    ['tcp flags syn tcp option maxseg size set 1381', 1],
    ['-o tun0 -p tcp -m tcp --tcp-flags SYN,RST SYN -j TCPMSS --clamp-mss-to-pmtu', 0],
    ['-p tcp -m tcp --tcp-flags SYN,RST SYN -j TCPMSS --set-mss 1400', 1],
  ])('with the clamp %s has %i black holes', async ([rule, count]) => {
    expect(await listReasons(createSites({ forward: [rule] }))).toHaveLength(count)
  })

  it('is none if the hosts send no more than it carries', async () => {
    expect(await listReasons(createSites({ hostMtu: 1420 }))).toEqual([])
    expect(await listReasons(createSites().change('h2', 'eth1', { mtu: 1400 }))).toEqual([])
  })

  it('is none between hosts that cannot connect', async () => {
    expect(await listReasons(createSites({ forward: ['ct state new drop'] }))).toEqual([])
  })

  it('pages when it loses its clamp', async () => {
    const pages = await listPages(
      () => createSites({ forward: [CLAMP] }),
      () => createSites(),
    )
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL site1 tun0 is an MTU black hole/)])
  })
})

describe('a filter that reads the size', () => {
  const filter = (network, ...rules) => putChain(network, 'leaf02', 'forward', rules)

  it('pages if it drops full segments', async () => {
    const pages = await listPages(leafSpine, (network) =>
      filter(network, 'ip daddr 10.1.2.101 meta length > 1000 drop'),
    )
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL a packet filter on leaf02 drops large packets/)])
  })

  it('is found in front of a host without an agent', async () => {
    const network = filter(await createEdgeNetwork().learn(), `ip saddr ${DB.ip} meta length > 1000 drop`)
    expect(await listReasons(network)).toEqual([expect.stringContaining(`packets from ${DB.ip} are lost`)])
  })

  it.for([
    [['icmp type echo-request meta length > 1000 drop']],
    [['udp dport 53 meta length > 512 drop']],
    [['tcp flags syn meta length > 100 drop']],
    [['ct state established accept', 'meta length > 1000 drop']],
    [['ip protocol tcp drop', 'meta length > 1000 drop']],
  ])('is no fault as %j', async ([rules]) => {
    expect(await listReasons(filter(leafSpine(), ...rules))).toEqual([])
  })
})
