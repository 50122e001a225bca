import { requireServiceSecrets } from '../../base/config/secrets.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { NOTIFIER_USER } from '../../store/client/constants.ts'
import { LocalRedisConnection, type StoreHandle } from '../../store/client/local-connection.ts'
import { logInToMember, readMemberDirectory } from '../../store/ingest/member-login.ts'
import type { NotifierRedisConnections } from './notifier-store.ts'

/** Allows for one lost SYN. */
const CONNECT_TIMEOUT_MS = 1500

/** Deliveries wait for a replica, which blocks a connection, so the other writes have their own. */
export type ConnectionPurpose = 'delivery' | 'alerts'

/** The notifier's connections to the master's Redis. A replica opens them only to take over a duty. */
export class MasterConnections {
  private readonly local: NotifierRedisConnections
  private readonly remote: Readonly<Record<ConnectionPurpose, LocalRedisConnection>>
  private master: string | undefined

  constructor(paths: InstallPaths, local: NotifierRedisConnections, localAddress: string | undefined) {
    this.local = local
    const createConnection = () =>
      new LocalRedisConnection(
        () => requireServiceSecrets(paths),
        async ({ notifier: password }) => {
          const master = this.master!
          const directory = await readMemberDirectory(await local.connectForAlerts())
          const login = { username: NOTIFIER_USER, password, localAddress, connectMs: CONNECT_TIMEOUT_MS }
          return logInToMember(master, directory, login)
        },
      )
    this.remote = { delivery: createConnection(), alerts: createConnection() }
  }

  /** @param master the address of the master, or undefined if it is this server */
  open(master: string | undefined, purpose: ConnectionPurpose): Promise<StoreHandle> {
    this.follow(master)
    if (master !== undefined) return this.remote[purpose].get()
    return purpose === 'alerts' ? this.local.connectForAlerts() : this.local.connectForDelivery()
  }

  /** Closes the connections to any other server, whose calls would hang if it has lost power. */
  follow(master: string | undefined): void {
    if (master === this.master) return
    this.master = master
    for (const connection of Object.values(this.remote)) connection.drop()
  }

  close(): void {
    for (const connection of Object.values(this.remote)) connection.close()
  }
}
