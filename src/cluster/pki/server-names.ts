import { isIP } from 'node:net'
import { HTTPS_SERVER_NAME } from '../../protocol/cluster/connection-stats.ts'

/** Bounds the size of the certificate on a host with very many addresses. */
const MAX_NAMES = 100
/** Any other character could change the meaning of an openssl extension. */
const DNS_NAME_PATTERN = /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/

/**
 * Lists the DNS names and IP addresses that a generated HTTPS certificate should have.
 * @param addresses the most important first
 */
export function listServerNames(hostname: string, addresses: readonly string[]): string[] {
  const host = hostname.toLowerCase()
  const dnsNames = [host, host.split('.')[0]!].filter((name) => DNS_NAME_PATTERN.test(name) && !isIP(name))
  return [...new Set([HTTPS_SERVER_NAME, ...dnsNames, 'localhost', ...addresses])].slice(0, MAX_NAMES)
}
