/** Of the hosts that claim one address, the unaccepted ones count only if none is accepted. */
export function preferAccepted<T extends { readonly hostname: string }>(
  claims: readonly T[],
  hosts: { isAccepted(hostname: string): boolean },
): readonly T[] {
  const accepted = claims.filter(({ hostname }) => hosts.isAccepted(hostname))
  return accepted.length > 0 ? accepted : claims
}
