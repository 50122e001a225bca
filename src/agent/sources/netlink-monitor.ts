import { describeError, type Logger } from '../../base/platform/log.ts'
import { type NamespaceEntry, stayInNamespaces } from '../../base/platform/native/ffi.ts'
import {
  createInterfaceNameCache,
  type InterfaceNameCache,
  NETLINK_NETFILTER,
  NETLINK_ROUTE,
  type NetlinkListener,
  type NetlinkSocket,
  openNetlinkSocket,
} from '../../base/platform/native/netlink.ts'
import type { KernelEvent, KernelObjectKind, TableSource } from '../../tables/core/source-definitions.ts'
import { IprouteNameCache } from './iproute-names.ts'
import { decodeNetlinkMessages, hasRulesetChange } from './netlink-decode.ts'

/** rtnetlink groups by trigger. Each entry gets its own socket, so a route flood cannot drop link events. */
const SOCKET_GROUPS: readonly Readonly<Record<string, readonly number[]>>[] = [
  { link: [1], address: [5, 9], rule: [8, 19], nexthop: [32], netconf: [24, 25], tc: [4] },
  { route: [7, 11] },
  // The kernel announces bridge FDB entries as neighbors. `flood` is an entry of a VXLAN flood list.
  { neigh: [3], fdb: [3], flood: [3] },
]

/** The trigger `nftables` has a netlink protocol of its own. */
const NFNLGRP_NFTABLES = 7

const TRIGGER_NAMES: readonly string[] = [
  ...SOCKET_GROUPS.flatMap((socket) => Object.keys(socket)),
  'nftables',
]

const FLOOD_LIST_MAC = '00:00:00:00:00:00'

export const POLL_TRIGGER_BY_OBJECT_KIND: Readonly<Record<KernelObjectKind, string>> = {
  'ipv4-route': 'route',
  'ipv6-route': 'route',
  neighbor: 'neigh',
  fdb: 'fdb',
}

/** Returns the triggers that these sources need. Throws if one of them is unknown. */
export function listPollTriggers(sources: readonly TableSource[]): ReadonlySet<string> {
  const declared = sources.flatMap((source) => source.triggers)
  const unknown = declared.find((name) => !TRIGGER_NAMES.includes(name))
  if (unknown !== undefined)
    throw new Error(
      `a table declares the unknown trigger '${unknown}'; valid triggers: ${TRIGGER_NAMES.join(', ')}`,
    )
  const kinds = sources.filter((source) => source.kind === 'netlink').map(({ objectKind }) => objectKind)
  return new Set([...declared, ...kinds.map((kind) => POLL_TRIGGER_BY_OBJECT_KIND[kind])])
}

/** The part of NetlinkMonitor that its consumers use. */
export interface NetlinkEventQueue {
  readonly isListening: boolean
  /** Delivers all queued events synchronously. */
  drain(): void
}

export interface KernelEventListener {
  /** Reports the triggers that fired, and the per-object events in kernel order. */
  onEvents(triggers: ReadonlySet<string>, events: readonly KernelEvent[]): void
  /** Events for these triggers were lost or not understood, so the affected tables need a poll. */
  onMissed(triggers: ReadonlySet<string>): void
}

/**
 * Turns rtnetlink messages into triggers and events. Changes before start() resolves are not reported. If the
 * system denies the subscription, logs a warning and reports nothing.
 */
export class NetlinkMonitor implements NetlinkEventQueue {
  private readonly triggers: ReadonlySet<string>
  private readonly listener: KernelEventListener
  private readonly log: Logger
  private readonly bufferBytes: number | undefined
  private readonly enter: NamespaceEntry
  private sockets: NetlinkSocket[] = []
  private stopped = false

  constructor(
    triggers: ReadonlySet<string>,
    listener: KernelEventListener,
    log: Logger,
    bufferBytes?: number,
    enter: NamespaceEntry = stayInNamespaces,
  ) {
    this.triggers = triggers
    this.listener = listener
    this.log = log
    this.bufferBytes = bufferBytes
    this.enter = enter
  }

  get isListening(): boolean {
    return this.sockets.length > 0
  }

  async start(): Promise<void> {
    try {
      const interfaces = await createInterfaceNameCache(this.enter)
      for (const socket of SOCKET_GROUPS) {
        const names = Object.keys(socket).filter((name) => this.triggers.has(name))
        if (names.length === 0) continue
        const groups = new Set(names.flatMap((name) => socket[name]!))
        const opened = await this.listen(new Set(names), [...groups], interfaces)
        if (this.stopped) opened.close()
        else this.sockets.push(opened)
      }
      if (this.triggers.has('nftables')) await this.listenToNftables()
    } catch (error) {
      this.stop()
      this.log.warning(`${describeError(error)}; changes are detected by periodic polling only`)
    }
  }

  drain(): void {
    for (const socket of this.sockets) socket.drain()
  }

  stop(): void {
    this.stopped = true
    for (const socket of this.sockets) socket.close()
    this.sockets = []
  }

  /** A refusal does not affect the other sockets: the kernel may lack nftables. */
  private async listenToNftables(): Promise<void> {
    let hasChanged = false
    const listener: NetlinkListener = {
      onMessage: (bytes) => {
        hasChanged ||= hasRulesetChange(bytes)
      },
      onOverflow: () => {
        hasChanged = true
      },
      onDrained: () => {
        if (hasChanged) this.listener.onEvents(new Set(['nftables']), [])
        hasChanged = false
      },
    }
    try {
      const opened = await openNetlinkSocket(
        [NFNLGRP_NFTABLES],
        listener,
        this.bufferBytes,
        NETLINK_NETFILTER,
        this.enter,
      )
      if (this.stopped) opened.close()
      else this.sockets.push(opened)
    } catch (error) {
      this.log.info(`${describeError(error)}; nftables changes are detected by periodic polling only`)
    }
  }

  private listen(
    names: ReadonlySet<string>,
    groups: readonly number[],
    interfaces: InterfaceNameCache,
  ): Promise<NetlinkSocket> {
    const iproute = new IprouteNameCache('/', this.enter)
    const getNames = () => {
      // The dumped routes and rules have the previous names, so events would no longer match them.
      if (iproute.refresh()) changed.add('link').add('rule')
      return iproute.names
    }
    const resolver = {
      interface: (index: number) => interfaces.lookUp(index),
      // `ip` has two names for protocol 0.
      protocol: (id: number) => (id === 0 ? undefined : (getNames().protocols.get(id) ?? String(id))),
      table: (id: number) => getNames().tables.get(id) ?? String(id),
    }
    let changed = new Set<string>()
    let missed = new Set<string>()
    let events: KernelEvent[] = []
    const listener: NetlinkListener = {
      onMessage: (bytes) => {
        for (const message of decodeNetlinkMessages(bytes, resolver)) {
          if ('needsDump' in message) missed.add(POLL_TRIGGER_BY_OBJECT_KIND[message.needsDump])
          else if ('changed' in message) {
            if (message.changed === 'link') interfaces.clear()
            changed.add(message.changed)
          } else {
            changed.add(POLL_TRIGGER_BY_OBJECT_KIND[message.kind])
            if (message.item.mac === FLOOD_LIST_MAC) changed.add('flood')
            events.push(message)
          }
        }
      },
      onOverflow: () => {
        this.log.debug(`netlink buffer overflow; events were lost for: ${[...names].join(', ')}`)
        for (const name of names) missed.add(name)
      },
      onDrained: () => {
        const triggers = changed
        const pendingEvents = events
        const lost = missed
        changed = new Set()
        missed = new Set()
        events = []
        if (triggers.size > 0) this.listener.onEvents(triggers, pendingEvents)
        if (lost.size > 0) this.listener.onMissed(lost)
      },
    }
    return openNetlinkSocket(groups, listener, this.bufferBytes, NETLINK_ROUTE, this.enter)
  }
}
