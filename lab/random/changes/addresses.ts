import { getVersion, offsetIp } from '../network/draft.ts'
import type { NetworkFacts } from '../recording.ts'
import { type ChangeFamily, readJson } from './candidate.ts'

export interface KernelInterface {
  readonly ifname: string
  readonly flags: readonly string[]
  readonly addr_info: readonly {
    readonly local: string
    readonly prefixlen: number
    readonly scope: string
  }[]
}

/** Lists the endpoints that a node no longer has on an interface that is up. */
export function findWithdrawn(
  { nodes }: NetworkFacts,
  node: string,
  interfaces: readonly KernelInterface[],
): string[] {
  const present = interfaces
    .filter(({ flags }) => flags.includes('LOWER_UP'))
    .flatMap(({ addr_info: addresses }) => addresses.map(({ local }) => local))
  return nodes.find(({ name }) => name === node)!.endpoints.filter((ip) => !present.includes(ip))
}

export const addressChanges: ChangeFamily = {
  name: 'address',
  weight: 8,
  async list(inspector) {
    const interfaces = await readJson<KernelInterface>(inspector, 'ip -j address')
    return interfaces.flatMap(({ ifname, addr_info: addresses }) =>
      addresses.flatMap(({ local, prefixlen, scope }) => {
        if (ifname === 'eth0' || scope !== 'global') return []
        const remove = (address: string) => `ip address del ${address} dev ${ifname}`
        const add = (address: string) => `ip address add ${address} dev ${ifname}`
        const original = `${local}/${prefixlen}`
        const lengths = [prefixlen - 1, getVersion(local) === 4 ? 32 : 128].filter((one) => one !== prefixlen)
        const other = `${offsetIp(local, 8)}/${prefixlen}`
        return [
          { apply: remove(original), undo: '', weight: 2 },
          { apply: add(other), undo: remove(other) },
          ...[other, ...lengths.map((length) => `${local}/${length}`)].map((altered) => ({
            apply: `${remove(original)}; ${add(altered)}`,
            undo: remove(altered),
          })),
        ]
      }),
    )
  },
}
