import type { Redis } from 'ioredis'
import { REDIS_PORT } from '../client/constants.ts'
import { createAgentDialer } from './dial.ts'

/** Another server of the cluster. */
export interface MemberTarget {
  readonly host: string
  /** The fingerprint that the cluster lists for it. */
  readonly pin: string
  readonly localAddress?: string | undefined
}

/** Connects to a member's Redis over TLS, and rejects unless it has the pinned certificate. */
export async function dialMember(
  { host, pin, localAddress }: MemberTarget,
  timeouts?: Parameters<typeof createAgentDialer>[3],
): Promise<Redis> {
  const pins = {
    isPinned: () => true,
    verifyOrPin(_: string, fingerprint: string | undefined) {
      if (fingerprint !== pin) throw new Error('its certificate is not the one that the cluster lists')
    },
  }
  const dial = createAgentDialer(
    pins,
    REDIS_PORT,
    localAddress === undefined ? {} : { localAddress },
    timeouts,
  )
  return (await dial({ host, port: REDIS_PORT })).redis
}
