import type { Log } from '../../platform/log.ts'
import { errorMessage } from '../../platform/log.ts'
import {
  createInterfaceNameCache,
  type NetlinkListener,
  type NetlinkSocket,
  openNetlinkSocket,
} from '../../platform/native/netlink.ts'
import type { KernelEvent, KernelObjectKind } from '../../tables/core/table.ts'
import { readIprouteNames } from './iproute-names.ts'
import { decodeNetlinkMessages } from './netlink-decode.ts'

/**
 * What the kernel tells of, by the names for `triggers`, and the groups of rtnetlink for it. Each list has a
 * socket of its own: a flood of routes must not cost the news of a link.
 */
const SOCKET_GROUPS: readonly Readonly<Record<string, readonly number[]>>[] = [
  { link: [1], address: [5, 9], rule: [8, 19], nexthop: [32] },
  { route: [7, 11] },
  // The kernel announces forwarding entries of a bridge as neighbours.
  { neigh: [3], fdb: [3] },
]

/** Every name that a source may give as a trigger. */
export const TRIGGER_NAMES: readonly string[] = SOCKET_GROUPS.flatMap((socket) => Object.keys(socket))

/** The trigger that stands for all objects of a kind. */
export const TRIGGER_BY_KIND: Readonly<Record<KernelObjectKind, string>> = {
  'ipv4-route': 'route',
  'ipv6-route': 'route',
  neighbor: 'neigh',
  fdb: 'fdb',
}

export interface NetlinkMonitorListener {
  /** Something of these kinds has changed; of single objects there are the news, in their order. */
  onEvents(triggers: ReadonlySet<string>, events: readonly KernelEvent[]): void
  /** Events of these kinds were missed, or not understood: what they concern should be read. */
  onMissed(triggers: ReadonlySet<string>): void
}

/**
 * Listens to what the kernel says of its network, from start() until stop(). What changes before start()
 * resolved is not told. Where this system does not let us listen, a warning says so, and nothing is told.
 */
export class NetlinkMonitor {
  private readonly triggers: ReadonlySet<string>
  private readonly listener: NetlinkMonitorListener
  private readonly log: Log
  private readonly receiveBufferBytes: number | undefined
  private sockets: NetlinkSocket[] = []
  private stopped = false

  /** @param receiveBufferBytes see `CollectorOptions` */
  constructor(
    triggers: ReadonlySet<string>,
    events: NetlinkMonitorListener,
    log: Log,
    receiveBufferBytes?: number,
  ) {
    this.triggers = triggers
    this.listener = events
    this.log = log
    this.receiveBufferBytes = receiveBufferBytes
  }

  /** Whether the kernel is heard. */
  get isListening(): boolean {
    return this.sockets.length > 0
  }

  async start(): Promise<void> {
    try {
      const interfaces = await createInterfaceNameCache()
      for (const socket of SOCKET_GROUPS) {
        const names = Object.keys(socket).filter((name) => this.triggers.has(name))
        if (names.length === 0) continue
        const groups = new Set(names.flatMap((name) => socket[name]!))
        const opened = await this.listen(new Set(names), [...groups], interfaces)
        if (this.stopped) opened.close()
        else this.sockets.push(opened)
      }
    } catch (error) {
      this.stop()
      this.log.warning(`${errorMessage(error)}; changes are detected by periodic polling only`)
    }
  }

  /** Gives what the kernel has said until now. */
  drain(): void {
    for (const socket of this.sockets) socket.drain()
  }

  stop(): void {
    this.stopped = true
    for (const socket of this.sockets) socket.close()
    this.sockets = []
  }

  private listen(
    names: ReadonlySet<string>,
    groups: readonly number[],
    interfaces: Awaited<ReturnType<typeof createInterfaceNameCache>>,
  ): Promise<NetlinkSocket> {
    const iprouteNames = readIprouteNames()
    const resolver = {
      interface: (index: number) => interfaces.lookUp(index),
      // `ip` has two names for 0.
      protocol: (number: number) =>
        number === 0 ? undefined : (iprouteNames.protocols.get(number) ?? String(number)),
      table: (number: number) => iprouteNames.tables.get(number) ?? String(number),
    }
    let changed = new Set<string>()
    let missed = new Set<string>()
    let events: KernelEvent[] = []
    const listener: NetlinkListener = {
      onMessage: (bytes) => {
        for (const message of decodeNetlinkMessages(bytes, resolver)) {
          if ('unclear' in message) missed.add(TRIGGER_BY_KIND[message.needsDump])
          else if ('changed' in message) {
            if (message.changed === 'link') interfaces.clear()
            changed.add(message.changed)
          } else {
            changed.add(TRIGGER_BY_KIND[message.kind])
            events.push(message)
          }
        }
      },
      onOverflow: () => {
        this.log.debug(`netlink buffer overflow; events were lost for: ${[...names].join(', ')}`)
        for (const name of names) missed.add(name)
      },
      onDrained: () => {
        const [triggers, pendingEvents, lost] = [changed, events, missed]
        changed = new Set()
        missed = new Set()
        events = []
        if (triggers.size > 0) this.listener.onEvents(triggers, pendingEvents)
        if (lost.size > 0) this.listener.onMissed(lost)
      },
    }
    return openNetlinkSocket(groups, listener, this.receiveBufferBytes)
  }
}
