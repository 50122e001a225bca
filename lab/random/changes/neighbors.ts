import { type ChangeFamily, readJson, UNUSED_MAC } from './candidate.ts'

interface KernelNeighbor {
  readonly dst: string
  readonly dev: string
  readonly lladdr?: string
  readonly state: readonly string[]
}

/** Makes an entry permanent, with the right or a wrong MAC address. */
export const neighborChanges: ChangeFamily = {
  name: 'neighbor',
  weight: 6,
  async list(inspector) {
    return (await readJson<KernelNeighbor>(inspector, 'ip -j neigh')).flatMap(
      ({ dst, dev, lladdr, state }) => {
        if (dev === 'eth0' || !lladdr) return []
        const pin = (mac: string) => `ip neigh replace ${dst} dev ${dev} lladdr ${mac} nud permanent`
        const undo = state.includes('PERMANENT') ? pin(lladdr) : `ip neigh del ${dst} dev ${dev}`
        return [
          { apply: pin(UNUSED_MAC), undo, weight: 2 },
          { apply: pin(lladdr), undo },
        ]
      },
    )
  },
}
