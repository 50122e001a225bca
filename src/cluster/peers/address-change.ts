import { isAddressMissing, type ServerAddresses } from '../../base/platform/net/server-addresses.ts'
import type { ClusterState } from './cluster-state.ts'
import { findSourceAddress, listLocalAddresses } from './local-address.ts'

/** Longer than an interface takes to flap, or to renew its lease. */
const MIN_MISSING_MS = 20_000

/** Detects that the address of a running member has been replaced by another. */
export class AddressChangeDetector {
  private readonly addresses: ServerAddresses
  private readonly state: Pick<ClusterState, 'desired'>
  private readonly initialAddresses: readonly string[]
  private missingSince: number | undefined

  constructor(
    addresses: ServerAddresses,
    state: Pick<ClusterState, 'desired'>,
    initialAddresses: readonly string[] = listLocalAddresses(),
  ) {
    this.addresses = addresses
    this.state = state
    this.initialAddresses = initialAddresses
  }

  /** True while this member lacks its address. */
  get isMissing(): boolean {
    return this.missingSince !== undefined
  }

  /**
   * Returns the new address from which this server now reaches the others, once its own is gone.
   * @param now from a monotonic clock, in milliseconds
   */
  async findNewAddress(now: number): Promise<string | undefined> {
    const { desired } = this.state
    const peer = desired?.formed ? desired.order.find((ip) => ip !== this.addresses.address) : undefined
    if (peer === undefined || !(await isAddressMissing(this.addresses))) {
      this.missingSince = undefined
      return undefined
    }
    this.missingSince ??= now
    const source = now - this.missingSince < MIN_MISSING_MS ? undefined : await findSourceAddress(peer)
    // While an interface is down, the route may lead through another that was there all along.
    return source === undefined || this.initialAddresses.includes(source) ? undefined : source
  }
}
