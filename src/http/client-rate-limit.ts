import { CLIENT_SUBNET_FACTOR, toClientSubnet } from '../base/text/net/ip.ts'
import { TokenBucket } from './token-bucket.ts'

/** Rate limit per client. An IPv6 host can use its whole /64, so that also has a limit, a higher one. */
export class ClientRateLimit {
  private readonly clients: TokenBucket
  private readonly subnets: TokenBucket

  constructor(burst: number, perSecond: number) {
    this.clients = new TokenBucket(burst, perSecond)
    this.subnets = new TokenBucket(CLIENT_SUBNET_FACTOR * burst, CLIENT_SUBNET_FACTOR * perSecond)
  }

  /**
   * Takes one token if available. A client over its own limit takes nothing from its neighbors.
   * @param now in ms on a monotonic clock
   * @param isTrusted true to ignore the limit of the subnet
   */
  tryTake(clientId: string, now: number, isTrusted = false): boolean {
    if (!this.clients.tryTake(clientId, now)) return false
    const subnet = isTrusted ? undefined : toClientSubnet(clientId)
    return subnet === undefined || this.subnets.tryTake(subnet, now)
  }
}
