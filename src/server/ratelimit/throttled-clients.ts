import { isIPv4 } from 'node:net'
import type { FastifyInstance } from 'fastify'
import { MAX_THROTTLED_ADDRESSES, type PolicingStatus } from '../../model/cluster/connections.ts'

/** A port names one a minute (`logCrowds`): who goes on is named again before this is over. Milliseconds. */
const RETENTION_MS = 90_000

/** The addresses that took more than their share of a port of this server lately. */
export class ThrottledClients {
  private entries: readonly { readonly ip: string; readonly at: number }[] = []

  readonly add = (ip: unknown): void => {
    if (typeof ip === 'string' && isIPv4(ip))
      this.entries = [{ ip, at: performance.now() }, ...this.entries].slice(0, MAX_THROTTLED_ADDRESSES)
  }

  /** Lets netqd and the console name those of their ports. */
  registerRoute(api: FastifyInstance): void {
    api.post<{ Body: { ip?: unknown } }>('/v1/crowded', async ({ body }) => {
      this.add(body.ip)
      return {}
    })
  }

  /** Those that the kernel holds back, and these. */
  mergeInto(policed: PolicingStatus): PolicingStatus {
    const recent = this.entries.filter(({ at }) => performance.now() - at < RETENTION_MS).map(({ ip }) => ip)
    return { ...policed, held: [...new Set([...policed.held, ...recent])].slice(0, MAX_THROTTLED_ADDRESSES) }
  }
}
