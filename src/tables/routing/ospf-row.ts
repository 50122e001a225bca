import type { Row } from '../core/table.ts'

export interface OspfNeighbor {
  /** The local daemon and interface, as `daemon interface`. */
  readonly interfaceKey: string
  readonly id: string
  readonly address: string | null
  /** The adjacency state, such as `Full` or `2-Way`, without the `/DR` role suffix. */
  readonly state: string
  readonly area?: string | null
  /** The local end of the adjacency, which older versions do not report. */
  readonly localAddress?: string | undefined
}

export interface OspfInterface {
  readonly vrf: string | null
  readonly area: string | null
  readonly type: string
  readonly up: boolean
  readonly passive: boolean
  readonly routerId: string | null
  readonly address: string | null
  readonly cost: number | null
  readonly mtu: number | null
  readonly hello: number | null
  readonly dead: number | null
}

/** Builds a row of `ospf`, whichever daemon describes the interface. */
export function toOspfRow(
  daemon: string,
  name: string,
  allNeighbors: OspfNeighbor[],
  settings: OspfInterface,
): Row {
  const { up, passive, hello, dead, vrf, area, type, ...rest } = settings
  const neighbors = allNeighbors.filter(({ interfaceKey }) => interfaceKey === `${daemon} ${name}`)
  const states = [...new Set(neighbors.map(({ state }) => state))]
  const idleState = !up ? 'Down' : type === 'Loopback' ? type : passive ? 'Passive' : 'No neighbor'
  return {
    interface: name,
    daemon,
    vrf,
    area,
    type,
    state: states.join(', ') || idleState,
    neighbors: neighbors.map(({ id }) => id),
    neighborStates: neighbors.map(({ state }) => state),
    neighborAddresses: neighbors.map(({ address }) => address ?? ''),
    ...rest,
    helloInterval: hello,
    deadInterval: dead,
    passive,
  }
}
