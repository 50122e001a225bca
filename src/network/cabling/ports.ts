import type { Table } from '../../tables/core/table.ts'

/** The fields of an interface that a trace uses, normalized: an agent may push incomplete rows. */
export interface TraceInterface {
  readonly name: string
  readonly type: string
  readonly isUp: boolean
  readonly vrf: string
  readonly mtu: number | null
  readonly macAddress: string | null
  readonly master: string | null
  readonly parent: string | null
  readonly vlans: readonly string[]
  readonly pvid: number | null
  /** For a VRF. */
  readonly tableId: number | null
  /** For a bond: the members that carry traffic, and those that should but do not. */
  readonly active: readonly string[]
  readonly idle: readonly string[]
}

export interface PortRef {
  readonly hostname: string
  readonly interface: string
}

export const formatPort = (port: PortRef): string => `${port.hostname} ${port.interface}`

/** The interfaces of the nodes. */
export interface PortDirectory {
  /** Returns why these tables of a node cannot be used, if so. */
  findBlocker(hostname: string, ...tables: readonly Table[]): object | undefined
  links(hostname: string): ReadonlyMap<string, TraceInterface>
  findInterface(port: PortRef): TraceInterface | undefined
  findPortsByIp(ip: string): readonly PortRef[]
  findPortsByMac(mac: string): readonly PortRef[]
}
