import { type ChangeFamily, readJson } from './candidate.ts'

interface Bond {
  readonly ifname?: string
  readonly linkinfo?: { readonly info_data: Readonly<Record<string, string | number>> }
}

/** The options that the kernel lets change while a bond is up. */
const ALTERED_OPTIONS = { min_links: 3, miimon: 0, xmit_hash_policy: 'layer2' }

/** Alters an option of a bond. The changes to its members are in the family `link`. */
export const bondChanges: ChangeFamily = {
  name: 'bond',
  weight: 4,
  async list(inspector) {
    // `ip` prints an empty object for a link of another type.
    const bonds = await readJson<Bond>(inspector, 'ip -j -d link show type bond')
    return bonds.flatMap(({ ifname, linkinfo }) =>
      Object.entries(linkinfo ? ALTERED_OPTIONS : {}).map(([option, value]) => ({
        apply: `ip link set ${ifname} type bond ${option} ${value}`,
        undo: `ip link set ${ifname} type bond ${option} ${linkinfo!.info_data[option]}`,
      })),
    )
  },
}
