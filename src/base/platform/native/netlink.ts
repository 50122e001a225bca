import { loadLibc, loadSocketCalls, type NamespaceEntry, stayInNamespaces } from './ffi.ts'

/** From the Linux headers; identical on x86-64 and arm64. */
export const AF_NETLINK = 16
export const NETLINK_ROUTE = 0
export const NETLINK_NETFILTER = 12
export const SOCK_RAW = 3
const SO_RCVBUF = 8
const SO_RCVBUFFORCE = 33
const MSG_TRUNC = 0x20
const ENOBUFS = 105
const EINTR = 4
const EAGAIN = 11

/** Holds about 25,000 route changes. The kernel uses the memory only while messages are queued. */
const DEFAULT_RECEIVE_BUFFER_BYTES = 32 << 20
/** Larger than any message that the kernel sends. */
const MAX_MESSAGE_BYTES = 256 << 10
/**
 * Delay between the first queued message and reading the socket. For 60,000 routes this means 250 wakeups
 * instead of 33,000, and a third of the CPU time.
 */
const COALESCE_MS = 20
/** Yield to the event loop after this many messages. */
const MAX_MESSAGES_PER_TICK = 2_000

export interface NetlinkListener {
  /** Receives one or more length-prefixed messages. The buffer is reused after the call returns. */
  onMessage(bytes: Buffer): void
  /** All queued messages have been delivered. */
  onDrained(): void
  /** The receive buffer overflowed or a read failed, and messages since the last delivered one are lost. */
  onOverflow(): void
}

/** An rtnetlink subscription: links, addresses, routes, neighbors. */
export interface NetlinkSocket {
  /** Delivers all queued messages synchronously. */
  drain(): void
  close(): void
}

/**
 * Subscribes to rtnetlink groups (RTNLGRP_* in linux/rtnetlink.h, 1 to 32) in this network namespace. All
 * changes after the promise resolves are reported. Rejects if the system denies the subscription.
 * @param protocol selects another netlink family, to which `groups` then belong
 */
export async function openNetlinkSocket(
  groups: readonly number[],
  listener: NetlinkListener,
  receiveBufferBytes = DEFAULT_RECEIVE_BUFFER_BYTES,
  protocol = NETLINK_ROUTE,
  enter: NamespaceEntry = stayInNamespaces,
): Promise<NetlinkSocket> {
  const { ffi, libc, open, setOption } = await loadSocketCalls()
  const bind = libc.func('int bind(int fd, const void *address, uint32_t length)')
  const receive = libc.func('long recv(int fd, void *buffer, size_t length, int flags)')
  const close = libc.func('int close(int fd)')
  const fd = enter(() => {
    const opened = open(AF_NETLINK, SOCK_RAW, protocol)
    if (opened < 0) throw new Error(`cannot open a netlink socket (errno ${ffi.errno()})`)
    return opened
  })
  const size = new Int32Array([receiveBufferBytes])
  // SO_RCVBUFFORCE needs CAP_NET_ADMIN; otherwise the system-wide maximum applies.
  if (!setOption(fd, SO_RCVBUFFORCE, size)) setOption(fd, SO_RCVBUF, size)
  const address = Buffer.alloc(12)
  address.writeUInt16LE(AF_NETLINK, 0)
  const groupMask = groups.reduce((mask, group) => (mask | (1 << (group - 1))) >>> 0, 0)
  address.writeUInt32LE(groupMask, 8)
  if (bind(fd, address, address.length) !== 0) {
    const errno = ffi.errno()
    close(fd)
    throw new Error(`cannot subscribe to netlink events (errno ${errno})`)
  }

  const buffer = Buffer.alloc(MAX_MESSAGE_BYTES)
  let timer: NodeJS.Timeout | undefined
  let closed = false
  /** Returns true if more messages may be queued. */
  const receiveMessages = (maxMessages: number): boolean => {
    for (let n = 0; n < maxMessages && !closed; n++) {
      const length = Number(receive(fd, buffer, buffer.length, MSG_TRUNC))
      if (length > buffer.length) listener.onOverflow()
      else if (length > 0) listener.onMessage(buffer.subarray(0, length))
      else if (length < 0 && ffi.errno() === ENOBUFS) listener.onOverflow()
      else if (length === 0 || ffi.errno() !== EINTR) {
        // Any other error may have cost a message: qemu-user drops those that it cannot translate.
        if (length < 0 && ffi.errno() !== EAGAIN) listener.onOverflow()
        listener.onDrained()
        return false
      }
    }
    return !closed
  }
  const receiveBatch = () => {
    if (receiveMessages(MAX_MESSAGES_PER_TICK)) timer = setTimeout(receiveBatch, 0)
    else if (!closed) poller.start({ readable: true }, onReadable)
  }
  const onReadable = () => {
    poller.stop()
    timer = setTimeout(receiveBatch, COALESCE_MS)
  }
  const poller = ffi.node.poll(fd, { readable: true }, onReadable)
  return {
    drain: () => void receiveMessages(Number.POSITIVE_INFINITY),
    close: () => {
      if (closed) return
      closed = true
      clearTimeout(timer)
      poller.close()
      close(fd)
    },
  }
}

/** Maps interface indexes to names in this network namespace. */
export interface InterfaceNameCache {
  /** Returns undefined if no interface has this index. */
  lookUp(index: number): string | undefined
  /** Call after a link change, which may have renamed an interface. */
  clear(): void
}

/** Rejects if libc cannot be loaded. */
export async function createInterfaceNameCache(
  enter: NamespaceEntry = stayInNamespaces,
): Promise<InterfaceNameCache> {
  const indexToName = (await loadLibc()).func('void *if_indextoname(uint32_t index, void *name)')
  const cache = new Map<number, string>()
  const buffer = Buffer.alloc(16)
  return {
    clear: () => cache.clear(),
    lookUp: (index) => {
      const cached = cache.get(index)
      if (cached !== undefined) return cached
      if (enter(() => indexToName(index, buffer)) === null) return undefined
      const name = buffer.toString('utf8', 0, buffer.indexOf(0))
      cache.set(index, name)
      return name
    },
  }
}
