import { getVersion, offsetIp } from '../network/draft.ts'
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
