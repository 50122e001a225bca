import { requireServiceSecrets } from '../../config/secrets.ts'
import type { Paths } from '../../platform/paths.ts'
import { createNotifierConnection, type LocalRedisConnection } from '../../store/client/local-connection.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { NotifierStore } from './store.ts'

/** The notifier's connections to the Redis of its own server. */
export class NotifierConnections {
  private readonly storeConnection: LocalRedisConnection
  /** One of its own: on the other, what is read would wait behind each WAIT. */
  private readonly readerConnection: LocalRedisConnection

  constructor(paths: Paths) {
    const secrets = () => requireServiceSecrets(paths)
    this.storeConnection = createNotifierConnection({ paths, secrets, commandMs: 3000 })
    this.readerConnection = createNotifierConnection({ paths, secrets, commandMs: 5000 })
  }

  /** Rejects with a sentence if Redis does not answer. */
  async store(): Promise<NotifierStore> {
    return new NotifierStore(await this.storeConnection.get())
  }

  reader(): LocalStoreReader {
    return new LocalStoreReader(this.readerConnection)
  }

  close(): void {
    this.storeConnection.close()
    this.readerConnection.close()
  }
}
