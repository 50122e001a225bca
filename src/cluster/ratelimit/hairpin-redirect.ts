import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { getBoundAddress, type ServerAddresses } from '../../base/platform/net/server-addresses.ts'
import { NftProcess } from './nft-process.ts'
import { SERVER_PORTS, toNftFamily, toNftTableName } from './nft-rules.ts'

const CHECK_INTERVAL_MS = 5000
/** Delay before the next attempt when nftables is unavailable. */
const RETRY_INTERVAL_MS = 600_000
/** The standard priority of destination NAT. */
const DNAT_PRIORITY = -100

/**
 * Keeps a server's connections to its own announced address on the machine. Sentinel monitors the local
 * Redis at that address, and the local agent reports to it, but many NAT devices do not send such traffic
 * back (hairpin NAT). The table is separate from the rate limits, so that a kernel without NAT keeps those.
 */
export class HairpinRedirect {
  private readonly addresses: ServerAddresses
  private readonly log: Logger
  private nft: NftProcess | undefined
  private problem: string | undefined

  constructor(addresses: ServerAddresses, log: Logger) {
    this.addresses = addresses
    this.log = log
  }

  /** Installs the rule if necessary. @returns the delay until the next poll, in milliseconds */
  async poll(): Promise<number> {
    const { address } = this.addresses
    const bound = getBoundAddress(this.addresses)
    if (address === undefined || address === bound) return RETRY_INTERVAL_MS
    if (this.nft?.running) return CHECK_INTERVAL_MS
    const family = toNftFamily(address)
    const table = `${family} ${toNftTableName('netq_hairpin', address)}`
    const rule = `${family} daddr ${address} tcp dport { ${SERVER_PORTS} } ${bound ? `dnat to ${bound}` : 'redirect'}`
    try {
      this.stop()
      this.nft = new NftProcess('nft')
      this.nft.send(
        `table ${table} { flags owner; chain output { type nat hook output priority ${DNAT_PRIORITY}; ${rule}; }; }`,
      )
      await this.nft.request(`list table ${table}`)
      return CHECK_INTERVAL_MS
    } catch (error) {
      this.stop()
      // Not a warning: container engines provide hairpin NAT, and most containers lack the permission.
      if (errorMessage(error) !== this.problem)
        this.log.info(
          `connections to this server's own address ${address} depend on hairpin NAT, because they cannot be redirected locally: ${errorMessage(error)}`,
        )
      this.problem = errorMessage(error)
      return RETRY_INTERVAL_MS
    }
  }

  /** Stops nft, which also removes the rule. */
  stop(): void {
    this.nft?.end()
    this.nft = undefined
  }
}
