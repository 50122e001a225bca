import { isIPv4 } from 'node:net'
import type { FastifyInstance } from 'fastify'
import { MAX_THROTTLED_ADDRESSES, type PolicingStatus } from '../../model/cluster/connections.ts'

/** A port names one a minute (`logCrowds`): who goes on is named again before this is over. Milliseconds. */
const KEPT_MS = 90_000

/** The addresses that took more than their share of a port of this server lately. */
export class RefusedAddresses {
  private named: readonly { readonly ip: string; readonly at: number }[] = []

  readonly add = (ip: unknown): void => {
    if (typeof ip === 'string' && isIPv4(ip))
      this.named = [{ ip, at: performance.now() }, ...this.named].slice(0, MAX_THROTTLED_ADDRESSES)
  }

  /** Lets netqd and the console name those of their ports. */
  hearOn(api: FastifyInstance): void {
    api.post<{ Body: { ip?: unknown } }>('/v1/crowded', async ({ body }) => {
      this.add(body.ip)
      return {}
    })
  }

  /** Those that the kernel holds back, and these. */
  besides(policed: PolicingStatus): PolicingStatus {
    const lately = this.named.filter(({ at }) => performance.now() - at < KEPT_MS).map(({ ip }) => ip)
    return { ...policed, held: [...new Set([...policed.held, ...lately])].slice(0, MAX_THROTTLED_ADDRESSES) }
  }
}
