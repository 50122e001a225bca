import { expect, it, onTestFinished, vi } from 'vitest'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'
import { testAtScale } from '../../../support/thorough.ts'

/** A host with exponentially many paths to one address: each VRF leaks into two others. */
function createEndlessNetwork(): FakeNetwork {
  const network = new FakeNetwork()
  network.node('rogue', '10.0.0.1')
  const vtep = '10.9.9.9'
  const vrf = (layer: number, side: number) => (layer === 0 ? 'default' : `vrf${layer}-${side}`)
  for (let layer = 0; layer < 60; layer++)
    for (const side of layer === 0 ? [0] : [0, 1]) {
      const next = [vrf(layer + 1, 0), vrf(layer + 1, 1)]
      network.route('rogue', `${vtep}/32`, next, { vrf: vrf(layer, side) })
    }
  for (let layer = 1; layer <= 60; layer++)
    for (const side of [0, 1]) network.link('rogue', vrf(layer, side), { type: 'vrf' })
  network.link('rogue', 'bridge', { type: 'bridge', vlans: ['10'], pvid: 10 })
  network.link('rogue', 'vni10', { type: 'vxlan', master: 'bridge', vlans: ['10'], pvid: 10, vni: 10 })
  const tunnel = { vni: 10, interface: 'vni10', protocol: 'EVPN', vtepIp: '10.0.0.1', vlan: 10 }
  return network.put('vxlan', 'rogue', { ...tunnel, replicationList: [vtep] })
}

testAtScale('truncates an endless trace, and serves other queries meanwhile', async () => {
  const network = createEndlessNetwork()
  const args = {
    mac: '02:00:00:00:00:99',
    '1-4096': '10',
    source: 'rogue',
    json: true as const,
  }
  const answered: string[] = []
  const trace = show({ question: 'trace', args }, network.reader(), NOW).then((result) => {
    answered.push('trace')
    return result
  })
  await show({ question: 'interfaces', args: {} }, network.reader(), NOW)
  answered.push('interfaces')
  const { body, exit } = await trace
  expect(answered).toEqual(['interfaces', 'trace'])
  expect(JSON.parse(body)).toMatchObject({ verdict: 'unknown', truncatedResult: true })
  expect(exit).toBe(2)
})

it('completes a trace that is slow only because the machine is busy', async () => {
  const network = new FakeNetwork().node('leaf01', '10.0.0.1')
  const ports = Array.from({ length: 20 }, (_, i) => `swp${i + 1}`)
  for (const [i, port] of ports.entries()) {
    network.node(`spine${i}`, `10.0.1.${i}`).routed('leaf01', port, `spine${i}`, 'swp1')
    network.address(`spine${i}`, 'lo', '10.0.0.9/32')
  }
  const hops = ports.map((port, i) => `${linkLocal(`spine${i}`, 'swp1')}: ${port}`)
  network.route('leaf01', '10.0.0.9/32', hops)
  // Every clock reading advances by 100 ms.
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 100))
  onTestFinished(() => clock.mockRestore())
  const request = { question: 'trace', args: { ip: '10.0.0.9', source: 'leaf01', json: true as const } }
  const { body } = await show(request, network.reader(), NOW)
  expect(JSON.parse(body)).toMatchObject({ verdict: 'delivered', pathCount: 20, truncatedResult: false })
})

it('handles an invalid address from an agent or from the operator', async () => {
  const network = createEndlessNetwork()
  network.drop('vxlan', () => true)
  const tunnel = { vni: 10, interface: 'vni10', protocol: 'EVPN', vtepIp: '10.0.0.1', vlan: 10 }
  network.put('vxlan', 'rogue', { ...tunnel, replicationList: ['nonsense'] })
  const request = (args: Record<string, string | true>) =>
    show({ question: 'trace', args: { source: 'rogue', ...args } }, network.reader(), NOW)
  const { body } = await request({ mac: '02:00:00:00:00:99', '1-4096': '10', json: true })
  expect(JSON.parse(body).paths).toMatchObject([{ errors: [{ code: 'mac-nowhere' }] }])
  await expect(request({ ip: 'nonsense' })).rejects.toMatchObject({
    reason: { code: 'no-ip', facts: { word: 'nonsense' } },
  })
})

it.each(['127.0.0.1', '0.0.0.0', '224.0.0.5', '255.255.255.255', '::1', 'fe80::1', 'ff02::1'])(
  'rejects the non-routable destination %s',
  async (ip) => {
    const request = { question: 'trace', args: { ip, source: 'rogue' } }
    await expect(show(request, createEndlessNetwork().reader(), NOW)).rejects.toMatchObject({
      reason: { code: 'not-routed' },
    })
  },
)
