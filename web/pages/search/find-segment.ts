import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import {
  type Finding,
  linkHost,
  linkPort,
  linkQuery,
  linkSearch,
  listPhrases,
  listUnique,
  phrase,
} from './finding.ts'
import { toChangeEntries } from './history.ts'
import type { SearchReader } from './reader.ts'

export async function findVni(vni: string, reader: SearchReader): Promise<Finding> {
  const [vxlans, evpn] = await Promise.all([reader.read('vxlan', { vni }), reader.read('evpn', { vni })])
  const hosts = listUnique([...vxlans, ...evpn].map(({ hostname }) => hostname))
  const vxlanByHost = new Map(vxlans.map((row) => [row.hostname, row]))
  const evpnByHost = new Map(evpn.map((row) => [row.hostname, row]))
  const types = listUnique(evpn.map(({ type }) => type)).join(' or ')
  const vrfs = listUnique(evpn.flatMap(({ vrf }) => vrf ?? []))
  const vlans = listUnique(vxlans.flatMap(({ vlan }) => vlan ?? [])).map((id) =>
    linkSearch(`vlan ${id}`, `VLAN ${id}`),
  )
  const missing = listUnique(
    evpn.filter(({ inKernel }) => inKernel === false).map(({ hostname }) => hostname),
  )
  const details = [
    ...(missing.length > 0
      ? [phrase`It is missing in the kernel of ${listPhrases(missing.map(linkHost))}.`]
      : []),
    ...(vlans.length > 0 ? [phrase`Mapped to ${listPhrases(vlans)}`] : []),
    ...(vrfs.length > 0 ? [phrase`VRF ${listPhrases(vrfs)}`] : []),
  ]
  const headline = phrase`VNI ${vni} is ${types && `an ${types} VNI `}on ${pluralize(hosts.length, 'VTEP')}: ${listPhrases(hosts.map(linkHost), 6)}`
  const toRow = (hostname: string) => {
    const vxlan = vxlanByHost.get(hostname)
    const control = evpnByHost.get(hostname)
    const vtep = vxlan?.vtepIp ?? control?.vtepIp
    return [
      vxlan ? linkPort(vxlan) : linkHost(hostname),
      vtep ? linkSearch(vtep) : '',
      vxlan?.vlan ?? '',
      control?.type ?? '',
      control?.vrf ?? '',
    ]
  }
  return {
    answers: hosts.length > 0 ? [{ level: missing.length > 0 ? 'bad' : undefined, headline, details }] : [],
    evidence: [
      {
        title: `VTEPs of VNI ${vni}`,
        headers: ['Interface', 'VTEP address', 'VLAN', 'EVPN type', 'VRF'],
        rows: hosts.map(toRow),
        source: linkQuery('vxlan', { vni }),
      },
    ],
    links: evpn.length > 0 ? [linkQuery('evpn', { vni }, 'EVPN details')] : [],
    readHistory: async (past) =>
      toChangeEntries(
        await past.readChanges('vxlan', { vni }),
        (row) => phrase`VNI ${vni} on ${linkPort(row)}`,
        { vlan: 'VLAN', vtepIp: 'VTEP address' },
      ),
  }
}

export async function findVlan(vlan: string, reader: SearchReader): Promise<Finding> {
  const rows = await reader.read('vlan-ports', { vlan })
  const hosts = listUnique(rows.map(({ hostname }) => hostname))
  const headline = phrase`VLAN ${vlan} is on ${pluralize(hosts.length, 'node')}: ${listPhrases(hosts.map(linkHost), 6)}`
  return {
    answers: hosts.length > 0 ? [{ headline, details: [] }] : [],
    evidence: [
      {
        title: `Members of VLAN ${vlan}`,
        headers: ['Interface', 'Ports'],
        rows: rows.map((row) => [linkPort(row), listPhrases(row.ports, 12)]),
        source: linkQuery('vlan-ports', { vlan }),
      },
    ],
    links: hosts.length > 0 ? [linkQuery('macs', { vlan }, `MAC addresses in VLAN ${vlan}`)] : [],
    readHistory: async (past) =>
      toChangeEntries(
        await past.readChanges('vlan-ports', { vlan }),
        (row) => phrase`VLAN ${vlan} on ${linkPort(row)}`,
        { ports: 'ports' },
      ),
  }
}
