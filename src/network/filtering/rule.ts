/** Undefined if the collected data cannot tell. */
export type Truth = boolean | undefined

/** A packet as one hook sees it. What is undefined is not known. */
export interface FilterPacket {
  readonly version: 4 | 6
  readonly source: string | undefined
  readonly destination: string | undefined
  /** The IP protocol number. An ICMP packet is an echo request, and a TCP segment a SYN, or their replies. */
  readonly protocol: number | undefined
  readonly sourcePort: Port
  readonly destinationPort: Port
  /** In bytes, with the IP header. */
  readonly size: number | undefined
  readonly isReply: Truth
  readonly state: 'new' | 'established' | 'invalid' | undefined
  /** True if this node translates the destination of the connection. */
  readonly isDnat: Truth
  /**
   * The names that the interface may have at this hook: in a VRF there are two. It is '' if there is none.
   */
  readonly input: readonly string[] | undefined
  readonly output: readonly string[] | undefined
  isLocal(ip: string): Truth
  /** Lists the switch ports and their bonds beneath an interface, such as an SVI. */
  listSwitchPorts(name: string): readonly string[]
}

/** An `ephemeral` port is any from 1024 up. */
export type Port = number | 'ephemeral' | undefined

export type Condition = (packet: FilterPacket) => Truth

export interface NatAction {
  readonly type: 'nat'
  readonly side: 'source' | 'destination'
  /** `interface` stands for the address of the interface, as in masquerade and redirect. */
  readonly ip: string | 'interface' | undefined
  /** Undefined if the port is kept. */
  readonly port: Port
}

export type RuleAction =
  | { readonly type: 'accept' | 'drop' | 'return' }
  | { readonly type: 'jump' | 'goto'; readonly chain: string }
  /**
   * Neither is modeled. An `opaque` action may drop the packet, and `rewrite` may also change its headers.
   */
  | { readonly type: 'opaque' | 'rewrite' }
  | NatAction

/** A rule that decides something. One with a verdict map becomes a rule per element. */
export interface Rule {
  readonly text: string
  readonly conditions: readonly Condition[]
  readonly action: RuleAction
}

export const UNKNOWN_CONDITION: Condition = () => undefined

export const negate =
  (condition: Condition): Condition =>
  (packet) => {
    const truth = condition(packet)
    return truth === undefined ? undefined : !truth
  }

const combine =
  (decisive: boolean) =>
  (conditions: readonly Condition[], packet: FilterPacket): Truth => {
    let result: Truth = !decisive
    for (const condition of conditions) {
      const truth = condition(packet)
      if (truth === decisive) return decisive
      if (truth === undefined) result = undefined
    }
    return result
  }

export const matchAll = combine(false)
export const matchAny = combine(true)
