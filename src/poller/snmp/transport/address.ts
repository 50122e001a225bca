import { isIP, isIPv6, SocketAddress } from 'node:net'
import { resolveToOneAddress } from '../../../base/platform/net/resolver.ts'
import { DeviceUnreachableError } from '../../../collect/driver.ts'

const LOOKUP_TIMEOUT_MS = 5000
const REFRESH_INTERVAL_MS = 60_000

/** Spells an IP address as a socket reports it, and an IPv4-mapped one as IPv4. Other text is unchanged. */
export function toCanonicalAddress(address: string): string {
  if (!isIPv6(address)) return address
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=.*\.)/, '')
}

/** The IP address of a device. The last one stays in use while DNS fails. */
export class AddressResolver {
  private readonly name: string
  private address: string | undefined
  private refreshAt = 0

  constructor(name: string) {
    this.name = name
    if (!isIP(name)) return
    this.address = toCanonicalAddress(name)
    this.refreshAt = Number.POSITIVE_INFINITY
  }

  async resolve(signal: AbortSignal): Promise<string> {
    if (this.address === undefined) return this.waitForLookup(signal)
    if (performance.now() >= this.refreshAt) this.lookUp().catch(() => {})
    return this.address
  }

  private waitForLookup(signal: AbortSignal): Promise<string> {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(LOOKUP_TIMEOUT_MS)])
    const { promise, resolve, reject } = Promise.withResolvers<string>()
    const fail = (cause: string) =>
      reject(new DeviceUnreachableError(`cannot resolve ${this.name} (${cause}); check the name and DNS`))
    const onAbort = () => (signal.aborted ? reject(signal.reason) : fail('timeout'))
    limit.addEventListener('abort', onAbort)
    this.lookUp().then(resolve, (error: NodeJS.ErrnoException) => fail(error.code ?? 'error'))
    return promise.finally(() => limit.removeEventListener('abort', onAbort))
  }

  private async lookUp(): Promise<string> {
    this.refreshAt = performance.now() + REFRESH_INTERVAL_MS
    this.address = toCanonicalAddress(await resolveToOneAddress(this.name))
    return this.address
  }
}
