/** Unwraps a dependency that exists only once the server has an address, such as the peer client. */
export function requireAddressed<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('this server has no address: set NETQ_ADDRESS')
  return value
}
