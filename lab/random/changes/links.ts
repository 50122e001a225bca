import { type Candidate, type ChangeFamily, readJson, UNUSED_MAC } from './candidate.ts'

interface KernelLink {
  readonly ifname: string
  readonly mtu: number
  readonly address: string
  readonly flags: readonly string[]
  readonly master?: string
  readonly linkinfo?: { readonly info_slave_kind?: string }
  /** Set if its peer is in another namespace. */
  readonly link_netnsid?: number
}

export const linkChanges: ChangeFamily = {
  name: 'link',
  weight: 14,
  async list(inspector) {
    const links = (await readJson<KernelLink>(inspector, 'ip -j -d link')).filter(
      ({ ifname }) => ifname !== 'eth0' && ifname !== 'lo',
    )
    const ports = links.filter((link) => link.link_netnsid !== undefined)
    const setPorts = (state: string) => ports.map(({ ifname }) => `ip link set ${ifname} ${state}`).join('; ')
    const changes = links.flatMap((link): Candidate[] => {
      const { ifname, mtu, address, flags, master, linkinfo } = link
      const set = (changed: string, original: string) => ({
        apply: `ip link set ${ifname} ${changed}`,
        undo: `ip link set ${ifname} ${original}`,
      })
      // A bond takes only a port that is down, and then brings it up.
      const rejoin = linkinfo?.info_slave_kind === 'bond' ? `down; ip link set ${ifname} master` : 'master'
      return [
        {
          ...set('down', 'up'),
          weight: 5,
          ...(ports.includes(link) && { impactArguments: ['interface', ifname] }),
        },
        set('mtu 1300', `mtu ${mtu}`),
        set(`address ${UNUSED_MAC}`, `address ${address}`),
        ...(flags.includes('NOARP') ? [] : [set('arp off', 'arp on')]),
        ...(master ? [set('nomaster', `${rejoin} ${master}`)] : []),
      ]
    })
    if (ports.length < 2) return changes
    const summary = 'take all ports down'
    return [
      ...changes,
      { summary, apply: setPorts('down'), undo: setPorts('up'), weight: 4, impactArguments: [] },
    ]
  },
}
