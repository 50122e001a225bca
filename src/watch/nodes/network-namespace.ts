import { closeSync, fstatSync, openSync } from 'node:fs'
import { type KernelLink, requestLinks, requestNamespaceId } from '../../agent/sources/netlink-requests.ts'
import { NETLINK_ROUTE } from '../../base/platform/native/netlink.ts'
import { runInNamespaces } from './namespace-entry.ts'
import type { SystemCalls } from './system-calls.ts'

/** An open network namespace. It and its interfaces exist at least until it is closed. */
export class NetworkNamespace {
  readonly fd: number
  readonly inode: number
  private readonly routeSocket: number
  private isClosed = false

  constructor(system: SystemCalls, pid: number) {
    this.fd = openSync(`/proc/${pid}/ns/net`, 'r')
    try {
      this.inode = fstatSync(this.fd).ino
      this.routeSocket = runInNamespaces(system, { net: this.fd }, () => system.openNetlink(NETLINK_ROUTE))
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

  close(): void {
    this.isClosed = true
    closeSync(this.routeSocket)
    closeSync(this.fd)
  }

  private requireOpen(): void {
    if (this.isClosed) throw new Error('the node has stopped')
  }
}
