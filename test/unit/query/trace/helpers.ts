import { wrapText } from '../../../../src/base/text/format/wrap.ts'
import type { MessageJson } from '../../../../src/protocol/messages/catalog.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'

async function runTrace(network: FakeNetwork, to: string, from: string, args = {}, hostname?: string) {
  const named = /[.:]/.test(to) ? { ip: to } : { target: to }
  const destination = /^(..:){5}..$/.test(to) ? { mac: to, '1-4096': '10' } : named
  const request = { question: 'trace', args: { ...destination, source: from, ...args } }
  return show({ ...request, ...(hostname === undefined ? {} : { hostname }) }, network.reader(), NOW)
}

export async function traceJson(...[network, to, from, args = {}, hostname]: Parameters<typeof runTrace>) {
  return JSON.parse((await runTrace(network, to, from, { ...args, json: true }, hostname)).body)
}

/**
 * Returns the text output, wrapped for an 80-column terminal. Each catalog message is replaced by its code
 * and facts, as in `no-vrf(leaf01, red)`; path-outcomes.test.ts covers the wording.
 */
export async function trace(...request: Parameters<typeof runTrace>) {
  const { body: text, exit } = await runTrace(...request)
  const { paths, back } = await traceJson(...request)
  const body = [...paths, ...(back?.paths ?? [])]
    .flatMap(({ errors, unknown, warnings }): MessageJson[] => [...errors, ...unknown, ...warnings])
    .reduce(
      (output, { code, facts, sentence }) =>
        output.replaceAll(sentence, `${code}(${Object.values(facts).join(', ')})`),
      text,
    )
  return { lines: wrapText(body, 80).split('\n'), body, exit }
}

/** Returns the lines after the summary, and the exit status. */
export async function tracePaths(...request: Parameters<typeof trace>) {
  const { lines, exit } = await trace(...request)
  return [...lines.slice(6, -1), `exit ${exit}`]
}

/** Two leaves with one server each, connected through two spines. */
export function leafSpine(): FakeNetwork {
  const network = new FakeNetwork()
  for (const i of [1, 2]) {
    const leaf = `leaf0${i}`
    const server = `server0${i}`
    const subnet = `10.1.${i}`
    network.node(leaf, `10.0.0.1${i}`).node(`spine0${i}`, `10.0.0.2${i}`).node(server)
    const port = network.link(leaf, 'swp1')
    const nic = network.link(server, 'eth1', { type: 'eth' })
    network.address(leaf, 'swp1', `${subnet}.1/24`).address(server, 'eth1', `${subnet}.101/24`)
    network.neighbor(leaf, 'swp1', `${subnet}.101`, nic).neighbor(server, 'eth1', `${subnet}.1`, port)
    network.cable(leaf, 'swp1', server, 'eth1').route(server, '0.0.0.0/0', [`${subnet}.1: eth1`])
  }
  const via = (host: string, port: string, localPort: string) => `${linkLocal(host, port)}: ${localPort}`
  for (const i of [1, 2])
    for (const j of [1, 2]) network.routed(`leaf0${i}`, `swp5${j}`, `spine0${j}`, `swp${i}`)
  for (const i of [1, 2]) {
    const other = 3 - i
    const up = [1, 2].map((j) => via(`spine0${j}`, `swp${i}`, `swp5${j}`))
    for (const prefix of [`10.1.${other}.0/24`, `10.0.0.1${other}/32`]) {
      network.route(`leaf0${i}`, prefix, up)
      for (const j of [1, 2])
        network.route(`spine0${j}`, prefix, [via(`leaf0${other}`, `swp5${j}`, `swp${other}`)])
    }
  }
  return network
}

/** The leaf-spine network with VLAN 10 on both access ports, stretched over a VXLAN tunnel. */
export function overlay(): FakeNetwork {
  const network = leafSpine()
  for (const i of [1, 2]) {
    const leaf = `leaf0${i}`
    const server = `server0${i}`
    const other = 3 - i
    network.drop('address', ({ row }) => [`10.1.${i}.1/24`, `10.1.${i}.101/24`].includes(String(row.address)))
    network.drop('route', ({ hostname }) => hostname === server)
    network.drop('neighbor', ({ row }) => String(row.ipAddress).startsWith(`10.1.${i}.`))
    network.change(leaf, 'swp1', { master: 'bridge', vlans: ['10'], pvid: 10 })
    network.link(leaf, 'bridge', { type: 'bridge', vlans: ['1'], pvid: 1 })
    network.link(leaf, 'vni10', { type: 'vxlan', master: 'bridge', vlans: ['10'], pvid: 10, vni: 10 })
    network.put('vxlan', leaf, {
      vni: 10,
      interface: 'vni10',
      protocol: 'EVPN',
      vtepIp: `10.0.0.1${i}`,
      vlan: 10,
      replicationList: [`10.0.0.1${other}`],
    })
    network.address(server, 'eth1', `172.16.10.10${i}/24`)
  }
  const nic1 = getMac(network, 'server01', 'eth1')
  const nic2 = getMac(network, 'server02', 'eth1')
  network
    .neighbor('server01', 'eth1', '172.16.10.102', nic2)
    .neighbor('server02', 'eth1', '172.16.10.101', nic1)
  network.learned('leaf01', nic1, 'swp1').learned('leaf02', nic2, 'swp1')
  network.learned('leaf01', nic2, 'vni10', { vtep: '10.0.0.12', remote: true })
  return network.learned('leaf02', nic1, 'vni10', { vtep: '10.0.0.11', remote: true })
}

export const getMac = (network: FakeNetwork, hostname: string, name: string) =>
  String(
    network.rows('link').find((item) => item.hostname === hostname && item.row.interface === name)!.row
      .macAddress,
  )

/** The leaf-spine network with further spines, which route toward server02 only. */
export function wideLeafSpine(spineCount: number): FakeNetwork {
  const prefix = '10.1.2.0/24'
  const network = leafSpine().drop(
    'route',
    ({ hostname, row }) => hostname === 'leaf01' && row.prefix === prefix,
  )
  const uplinks = Array.from({ length: spineCount }, (_, i) => {
    const spine = `spine${String(i + 1).padStart(2, '0')}`
    const port = `swp${51 + i}`
    if (i >= 2) {
      network.node(spine).routed('leaf01', port, spine, 'swp1').routed('leaf02', port, spine, 'swp2')
      network.route(spine, prefix, [`${linkLocal('leaf02', port)}: swp2`])
    }
    return `${linkLocal(spine, 'swp1')}: ${port}`
  })
  return network.route('leaf01', prefix, uplinks)
}

/** The overlay, with leaf02 as the gateway from VLAN 10 to 172.16.20.103 in VLAN 20, which is on leaf01. */
export function centralGateway(): FakeNetwork {
  const network = overlay()
  for (const i of [1, 2]) {
    network.link(`leaf0${i}`, 'vni20', { type: 'vxlan', master: 'bridge', vlans: ['20'], pvid: 20, vni: 20 })
    network.put('vxlan', `leaf0${i}`, {
      vni: 20,
      interface: 'vni20',
      protocol: 'EVPN',
      vtepIp: `10.0.0.1${i}`,
      vlan: 20,
      replicationList: [`10.0.0.1${3 - i}`],
    })
  }
  for (const vlan of [10, 20]) {
    const mac = network.link('leaf02', `vlan${vlan}`, { type: 'vlan', parent: 'bridge', vlans: [`${vlan}`] })
    network.address('leaf02', `vlan${vlan}`, `172.16.${vlan}.1/24`)
    network.learned('leaf01', mac, `vni${vlan}`, { vlan, vtep: '10.0.0.12', remote: true })
  }
  network.link('leaf01', 'swp3', { master: 'bridge', vlans: ['20'], pvid: 20 })
  const nic = network.node('server03').link('server03', 'eth1', { type: 'eth' })
  network.cable('leaf01', 'swp3', 'server03', 'eth1').address('server03', 'eth1', '172.16.20.103/24')
  network.learned('leaf01', nic, 'swp3', { vlan: 20 })
  network.learned('leaf02', nic, 'vni20', { vlan: 20, vtep: '10.0.0.11', remote: true })
  network.route('server03', '0.0.0.0/0', ['172.16.20.1: eth1'])
  return network.route('server01', '0.0.0.0/0', ['172.16.10.1: eth1'])
}
