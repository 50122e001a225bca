import { requireServiceSecrets } from '../../config/secrets.ts'
import type { Paths } from '../../platform/paths.ts'
import { createNotifierConnection, type LocalRedisConnection } from '../../store/client/local-connection.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { NotifierStore } from './store.ts'

/** The notifier's connections to the Redis of its own server. */
export class NotifierConnections {
  private readonly forStore: LocalRedisConnection
  /** One of its own: on the other, what is read would wait behind each WAIT. */
  private readonly forReader: LocalRedisConnection

  constructor(paths: Paths) {
    const secrets = () => requireServiceSecrets(paths)
    this.forStore = createNotifierConnection({ paths, secrets, commandMs: 3000 })
    this.forReader = createNotifierConnection({ paths, secrets, commandMs: 5000 })
  }

  /** Rejects with a sentence if Redis does not answer. */
  async store(): Promise<NotifierStore> {
    return new NotifierStore(await this.forStore.get())
  }

  reader(): LocalStoreReader {
    return new LocalStoreReader(this.forReader)
  }

  close(): void {
    this.forStore.close()
    this.forReader.close()
  }
}
