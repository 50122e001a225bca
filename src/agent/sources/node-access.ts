import type { Dirent } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { type NamespaceEntry, stayInNamespaces } from '../../base/platform/native/ffi.ts'

/** How the sources reach a node. An agent runs on its node, and `netq watch lab` outside. */
export interface NodeAccess {
  /** Wraps each call that starts a program, opens a netlink socket, or reads /proc, /sys or /etc. */
  readonly enter: NamespaceEntry
  /** Lists a directory in which daemons have their sockets. */
  listDirectory(path: string): Promise<Dirent[]>
  /** Connects to a daemon's unix socket. Errors are emitted, not thrown. */
  connect(path: string, signal?: AbortSignal): Socket
  /** Lowers the limit on a response from FRR. */
  readonly maxResponseBytes?: number
  /** Starts no program whose subject the node lacks. */
  readonly skipsIdleSources?: boolean
}

export const LOCAL_NODE: NodeAccess = {
  enter: stayInNamespaces,
  listDirectory: (path) => readdir(path, { withFileTypes: true }),
  connect: (path, signal) => connect({ path, ...(signal && { signal }) }),
}

/** Creates a lookup of a set that each node has for itself. */
export function createSetPerNode(): (node: NodeAccess) => Set<string> {
  const sets = new WeakMap<NodeAccess, Set<string>>()
  return (node) => sets.get(node) ?? sets.set(node, new Set()).get(node)!
}
