import { serviceSecrets } from '../../config/secrets.ts'
import type { Paths } from '../../platform/paths.ts'
import { type OwnRedis, redisForNotifier } from '../../store/client/local-connection.ts'
import { LocalReader } from '../../store/read/reader.ts'
import { NotifierStore } from './store.ts'

/** The notifier's connections to the Redis of its own server. */
export class LocalStore {
  private readonly forStore: OwnRedis
  /** One of its own: on the other, what is read would wait behind each WAIT. */
  private readonly forReader: OwnRedis

  constructor(paths: Paths) {
    const secrets = () => serviceSecrets(paths)
    this.forStore = redisForNotifier({ paths, secrets, commandMs: 3000 })
    this.forReader = redisForNotifier({ paths, secrets, commandMs: 5000 })
  }

  /** Rejects with a sentence if Redis does not answer. */
  async store(): Promise<NotifierStore> {
    return new NotifierStore(await this.forStore.get())
  }

  reader(): LocalReader {
    return new LocalReader(this.forReader)
  }

  close(): void {
    this.forStore.close()
    this.forReader.close()
  }
}
