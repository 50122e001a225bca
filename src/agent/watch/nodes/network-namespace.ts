import { closeSync, fstatSync, openSync } from 'node:fs'
import { NETLINK_NETFILTER, NETLINK_ROUTE } from '../../../base/platform/native/netlink.ts'
import { runInNamespaces } from './namespace-entry.ts'
import { countNftablesTables, type KernelLink, requestLinks, requestNamespaceId } from './netlink-requests.ts'
import type { SystemCalls } from './system-calls.ts'

/** How a kernel without nftables refuses the socket or the request. */
const NO_NFTABLES_ERRORS: readonly unknown[] = ['EPROTONOSUPPORT', 'EINVAL', 'ENOTSUP']

/** An open network namespace. It and its interfaces exist at least until it is closed. */
export class NetworkNamespace {
  readonly fd: number
  readonly inode: number
  private readonly system: SystemCalls
  private readonly routeSocket: number
  private isClosed = false

  constructor(system: SystemCalls, pid: number) {
    this.system = system
    this.fd = openSync(`/proc/${pid}/ns/net`, 'r')
    try {
      this.inode = fstatSync(this.fd).ino
      this.routeSocket = this.openSocket(NETLINK_ROUTE)
    } catch (error) {
      closeSync(this.fd)
      throw error
    }
  }

  listLinks(): KernelLink[] {
    this.requireOpen()
    return requestLinks(this.routeSocket)
  }

  /** True if the peer of one of this namespace's interfaces is in `other`. */
  hasPeerIn({ peerNamespaceId }: KernelLink, other: NetworkNamespace): boolean {
    if (peerNamespaceId === undefined) return other.inode === this.inode
    return requestNamespaceId(this.routeSocket, other.fd) === peerNamespaceId
  }

  hasNftables(): boolean {
    this.requireOpen()
    let socket: number | undefined
    try {
      socket = this.openSocket(NETLINK_NETFILTER)
      return countNftablesTables(socket) > 0
    } catch (error) {
      if (NO_NFTABLES_ERRORS.includes((error as NodeJS.ErrnoException).code)) return false
      throw error
    } finally {
      if (socket !== undefined) closeSync(socket)
    }
  }

  close(): void {
    this.isClosed = true
    closeSync(this.routeSocket)
    closeSync(this.fd)
  }

  private requireOpen(): void {
    if (this.isClosed) throw new Error('the node has stopped')
  }

  private openSocket(protocol: number): number {
    return runInNamespaces(this.system, { net: this.fd }, () => this.system.openNetlink(protocol))
  }
}
