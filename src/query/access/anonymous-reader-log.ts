import type { RequestListener } from 'node:http'
import {
  ANONYMOUS_READER_TTL_MS,
  type AnonymousReaders,
  MAX_ANONYMOUS_READERS,
} from '../../access/definitions/read-access.ts'
import { anonymousReadersRoute } from '../definitions/routes.ts'
import type { NodeRecognizer, QueryClient } from './node-recognizer.ts'

interface ReaderEntry {
  readonly client: QueryClient
  readonly queries: number
  /** In performance.now() time. */
  readonly lastReadAt: number
}

/** Remembers the clients that read while access is open, and that `enrolled` would refuse. */
export class AnonymousReaderLog {
  private readonly nodes: Pick<NodeRecognizer, 'isEnrolled'>
  private readonly startedAt = performance.now()
  /** Longest idle first. */
  private readonly entries = new Map<string, ReaderEntry>()
  /** The last read of the newest entry that had to make room. */
  private truncatedAt: number | undefined

  constructor(nodes: Pick<NodeRecognizer, 'isEnrolled'>) {
    this.nodes = nodes
  }

  /** Records a query without a token. Never rejects: a client that cannot be checked is recorded too. */
  async observe(client: QueryClient): Promise<void> {
    if (await this.isEnrolled(client)) return
    // A node and a script may share an address.
    const key = `${client.address} ${client.node?.hostname ?? ''}`
    const queries = (this.entries.get(key)?.queries ?? 0) + 1
    this.entries.delete(key)
    this.entries.set(key, { client, queries, lastReadAt: performance.now() })
    if (this.entries.size <= MAX_ANONYMOUS_READERS) return
    const [oldestKey, oldest] = this.entries.entries().next().value!
    this.entries.delete(oldestKey)
    this.truncatedAt = oldest.lastReadAt
  }

  /** Lists the readers, except those that have enrolled since. */
  async list(): Promise<AnonymousReaders> {
    const now = performance.now()
    const recent = [...this.entries.values()].filter(
      (entry) => now - entry.lastReadAt < ANONYMOUS_READER_TTL_MS,
    )
    const enrolled = await Promise.all(recent.map(({ client }) => this.isEnrolled(client)))
    return {
      observedMs: Math.min(now - (this.truncatedAt ?? this.startedAt), ANONYMOUS_READER_TTL_MS),
      isTruncated: this.truncatedAt !== undefined,
      readers: recent
        .filter((_, i) => !enrolled[i])
        .map(({ client, queries, lastReadAt }) => ({
          address: client.address,
          queries,
          idleMs: now - lastReadAt,
        })),
    }
  }

  /** Serves the list, and passes all other requests on. */
  serve(next: RequestListener): RequestListener {
    return (request, response) => {
      if (request.url !== anonymousReadersRoute.path) return next(request, response)
      void this.list().then((readers) =>
        response.setHeader('content-type', 'application/json').end(JSON.stringify(readers)),
      )
    }
  }

  private isEnrolled(client: QueryClient): Promise<boolean> {
    return this.nodes.isEnrolled(client).catch(() => false)
  }
}
