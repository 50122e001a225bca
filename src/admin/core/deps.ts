import type { ClusterController } from '../../cluster/control/controller.ts'
import type { PeerClient } from '../../cluster/peers/client.ts'
import type { ClusterState } from '../../cluster/peers/cluster-state.ts'
import type { AdminConnections } from '../../cluster/redis/admin-connections.ts'
import type { DiskFlusher } from '../../cluster/redis/disk-flusher.ts'

/**
 * Returns true while the client that issued a command is connected. Ctrl-C or a lost session before a cluster
 * change is proposed changes nothing; after that, the servers continue on their own.
 */
export type ClientConnectedCheck = () => boolean

/** The dependencies shared by the `netq config ts` commands. */
export interface AdminCommandDeps {
  /** This server's address. */
  readonly self: string
  readonly controller: ClusterController
  /** Connections to the local Redis and Sentinel. */
  readonly local: AdminConnections
  readonly flusher: Pick<DiskFlusher, 'commit' | 'flushMajority'>
  readonly state: ClusterState
  /** The client for the other servers. Undefined until this server has an address. */
  readonly peers: PeerClient | undefined
}
