import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../http/serve-route.ts'
import { reportThrottledRoute } from '../../protocol/access/routes.ts'
import {
  type ClientThrottlingStatus,
  MAX_THROTTLED_ADDRESSES,
} from '../../protocol/cluster/connection-stats.ts'
import { ipSchema } from '../../protocol/values/schemas.ts'

/** A listener reports an offender once a minute, so a persistent one is reported again before it expires. */
const RETENTION_MS = 90_000

/** Addresses that recently exceeded a connection or request limit on one of this server's ports. */
export class ThrottledClients {
  private entries: readonly { readonly ip: string; readonly at: number }[] = []

  readonly add = (ip: unknown): void => {
    if (typeof ip === 'string' && ipSchema.safeParse(ip).success)
      this.entries = [{ ip, at: performance.now() }, ...this.entries].slice(0, MAX_THROTTLED_ADDRESSES)
  }

  /** Adds the route through which netqd and the console report offenders on their ports. */
  registerRoute(api: FastifyInstance): void {
    serveRoute(api, reportThrottledRoute, async ({ input }) => {
      this.add(input.ip)
      return {}
    })
  }

  /** Adds these addresses to those throttled by nftables. */
  mergeInto(policed: ClientThrottlingStatus): ClientThrottlingStatus {
    const recent = this.entries.filter(({ at }) => performance.now() - at < RETENTION_MS).map(({ ip }) => ip)
    return { ...policed, held: [...new Set([...policed.held, ...recent])].slice(0, MAX_THROTTLED_ADDRESSES) }
  }
}
