interface PortRef {
  readonly hostname: string
  readonly interface: string
}

interface Neighbor extends PortRef {
  readonly ip: string
}

/** Where something without an agent was last seen. */
export interface Attachment {
  readonly mac?: string | undefined
  readonly subnet?: string | undefined
  /** The ports that a host is behind. */
  readonly ports: readonly PortRef[]
  /** The interfaces that may route the packets of a host, the likeliest first. */
  readonly gateways: readonly PortRef[]
  /** True for a host on a locked bridge port, as with 802.1X. Undefined if that is not known. */
  readonly isLocked?: boolean | undefined
  /** True for a host whose ports do not come and go with a container or a VM. */
  readonly isCabled?: boolean | undefined
  /** The addresses of `gateways` in the subnet of a host. */
  readonly gatewayIps?: readonly string[] | undefined
  /** The interfaces by which a default route leaves, unless they are too many. */
  readonly exits?: readonly PortRef[] | undefined
  /** True for a prefix that a routing protocol announces. */
  readonly isLearned?: boolean | undefined
  /** True for a gateway that has more prefixes than can be endpoints. */
  readonly isBounded?: boolean | undefined
}

export interface RememberedHost extends Attachment {
  readonly vrf: string
  readonly ip: string
}

/** A next hop without an agent, and the interface that leads to it. */
export interface AgentlessGateway extends PortRef {
  readonly ip: string
  /** Absent once it has stopped answering. */
  readonly mac?: string | undefined
  /** For an IPv6 gateway, the subnet that it has shared with the interface. */
  readonly subnet?: string | undefined
}

/** Stands for the address of every gateway. */
export const ANY_GATEWAY = '*'

/** Where the devices without an agent were last seen. It outlasts their ARP, NDP and FDB entries. */
export class EdgeMemory {
  readonly hosts: readonly RememberedHost[]
  readonly gateways: readonly AgentlessGateway[]
  private readonly hostsByIp: ReadonlyMap<string, readonly RememberedHost[]>
  private readonly hostsByMac: ReadonlyMap<string | undefined, readonly RememberedHost[]>
  private readonly gatewaysByIp: ReadonlyMap<string, readonly AgentlessGateway[]>

  constructor(hosts: readonly RememberedHost[] = [], gateways: readonly AgentlessGateway[] = []) {
    this.hosts = hosts
    this.gateways = gateways
    this.hostsByIp = Map.groupBy(this.hosts, ({ ip }) => ip)
    this.hostsByMac = Map.groupBy(this.hosts, ({ mac }) => mac)
    this.gatewaysByIp = Map.groupBy(this.gateways, ({ ip }) => ip)
  }

  /** Several VRFs may have the address. */
  listHosts(ip: string): readonly RememberedHost[] {
    return this.hostsByIp.get(ip) ?? []
  }

  /** Lists the ports, as `<hostname> <port>`, behind which only one host was seen, and no gateway. */
  listSingleHostPorts(): string[] {
    const attached = this.hosts.flatMap((host) =>
      host.ports.map((port) => ({ port: `${port.hostname} ${port.interface}`, host })),
    )
    return [...Map.groupBy(attached, ({ port }) => port)].flatMap(([port, all]) =>
      all.every(({ host }) => host.mac === all[0]!.host.mac && !this.gatewaysByIp.has(host.ip)) ? port : [],
    )
  }

  listPorts(mac: string): readonly PortRef[] {
    return this.hostsByMac.get(mac)?.[0]?.ports ?? []
  }

  findGateway({ hostname, interface: name, ip }: Neighbor): AgentlessGateway | undefined {
    return this.gatewaysByIp.get(ip)?.find((one) => one.hostname === hostname && one.interface === name)
  }

  /** Returns the MAC address with which a neighbor last answered. */
  findMac(neighbor: Neighbor, vrf: string): string | undefined {
    const gateway = this.findGateway(neighbor)
    const hosts = this.listHosts(neighbor.ip)
    // A server in a tenant's VRF does not know of it.
    return (gateway ?? (hosts.length === 1 ? hosts[0] : hosts.find((host) => host.vrf === vrf)))?.mac
  }

  /** Lists the IP and MAC addresses of which another memory knows something else. */
  listDifferences(other: EdgeMemory): string[] {
    const index = ({ hosts, gateways }: EdgeMemory) =>
      new Map(
        [...hosts, ...gateways].map((one) => [
          JSON.stringify(one),
          [one.ip, one.mac ?? '', 'ports' in one ? '' : ANY_GATEWAY],
        ]),
      )
    const own = other === this ? new Map() : index(this)
    const theirs = other === this ? new Map() : index(other)
    return [...own, ...theirs].flatMap(([text, addresses]) =>
      own.has(text) && theirs.has(text) ? [] : addresses,
    )
  }
}
