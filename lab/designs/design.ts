/** A small network that is built in another way than the fabric. */
export interface Design extends NetworkLayout {
  readonly name: string
  readonly summary: string
  readonly healthy: NetworkState
  readonly changes: readonly DesignChange[]
}

export interface NetworkLayout {
  /** Names have at most 8 characters. */
  readonly nodes: Readonly<Record<string, DesignNode>>
  /**
   * The ports of each segment, as `r1:eth1 10.0.0.1/30`. Two are a cable. More, or two with
   * `UNMANAGED_SWITCH`, share an unmanaged switch.
   */
  readonly segments: readonly (readonly string[])[]
}

export const UNMANAGED_SWITCH = 'switch'

export interface DesignNode {
  /** A shell script that runs once the ports are up. */
  readonly setup?: string
  /** A node with FRR or keepalived forwards packets, unless it is a host. A node without FRR lacks vtysh. */
  readonly frr?: { readonly daemons: readonly string[]; readonly text: string }
  /** The text of keepalived.conf. Scripts start the daemon with `start-keepalived`. */
  readonly keepalived?: string
  /** Executable files in /etc/lab, which is on the PATH of scripts, by name. */
  readonly files?: Readonly<Record<string, string>>
  readonly isHost?: true
  readonly lacksLldpd?: boolean
  /** Such a node is not on the management network either. */
  readonly lacksAgent?: boolean
}

/** Shell scripts by node. */
export type NodeScripts = Readonly<Record<string, string>>

export interface NetworkState {
  /** The pings that are answered, as `h1 10.0.0.1`. */
  readonly answered: readonly string[]
  readonly lost?: readonly string[]
  /** Scripts that succeed once the network is in this state. */
  readonly proof?: NodeScripts
}

export interface DesignChange extends NetworkState {
  readonly name: string
  readonly apply: NodeScripts
  readonly undo: NodeScripts
  /** The lines that each named check must print. Without it, all checks must pass. */
  readonly findings?: Readonly<Record<string, readonly RegExp[]>>
}

export const toVtyshScript = (...lines: string[]) =>
  `vtysh -c configure ${lines.map((line) => `-c '${line}'`).join(' ')}`
