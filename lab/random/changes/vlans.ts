import { type Candidate, type ChangeFamily, readJson } from './candidate.ts'

interface Bridge {
  readonly ifname?: string
  readonly linkinfo?: { readonly info_data: { readonly vlan_filtering?: number } }
}

interface PortVlans {
  readonly ifname: string
  readonly vlans: readonly { readonly vlan: number; readonly flags?: readonly string[] }[]
}

/** Every port has it, and no LAN uses it. */
const DEFAULT_VLAN = 1

/** Deletes or alters the VLANs of a VLAN-aware bridge and its ports. `restore-routing` adds them again. */
export const vlanChanges: ChangeFamily = {
  name: 'vlan',
  weight: 10,
  async list(inspector) {
    const bridges = (await readJson<Bridge>(inspector, 'ip -j -d link show type bridge')).flatMap(
      ({ ifname, linkinfo }) => (linkinfo?.info_data.vlan_filtering ? ifname! : []),
    )
    if (bridges.length === 0) return []
    const ports = await readJson<PortVlans>(inspector, 'bridge -j vlan')
    return [
      ...bridges.map((name) => {
        const command = `ip link set ${name} type bridge vlan_filtering`
        return { apply: `${command} 0`, undo: `${command} 1` }
      }),
      ...ports.flatMap((port) => listPortChanges(port, bridges.includes(port.ifname))),
    ]
  },
}

function listPortChanges({ ifname, vlans }: PortVlans, isBridge: boolean): Candidate[] {
  const format = (verb: string, id: number, isUntagged = false) =>
    `bridge vlan ${verb} dev ${ifname} vid ${id}${isUntagged ? ' pvid untagged' : ''}${isBridge ? ' self' : ''}`
  return vlans.flatMap(({ vlan, flags = [] }) => {
    if (vlan === DEFAULT_VLAN) return []
    const isUntagged = flags.includes('PVID')
    return [
      { apply: format('del', vlan), undo: '', weight: 2 },
      { apply: format('add', vlan, !isUntagged), undo: '' },
      { apply: format('add', vlan + 1, isUntagged), undo: format('del', vlan + 1) },
    ]
  })
}
