/** What a server has only once it has an address: without one it is alone, with no others to speak with. */
export function requireAddressed<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('this server has no address: set NETQ_ADDRESS')
  return value
}
