import type { ClusterController } from '../../control/controller.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import type { AdminConnections } from '../../redis/admin-connections.ts'

/**
 * Whether whoever typed a command still listens. Who ends it with Ctrl-C, or loses the session, before a
 * change of the cluster was asked for, has changed nothing; after that the servers go on by themselves.
 */
export type ClientConnectedCheck = () => boolean

/** What the commands of a server work with. */
export interface CommandDeps {
  /** The address of this server. */
  readonly self: string
  readonly controller: ClusterController
  /** To its own Redis and Sentinel. */
  readonly local: AdminConnections
  readonly state: ClusterState
  /** The others; undefined while this server knows no address of its own. */
  readonly peers: PeerClient | undefined
}
