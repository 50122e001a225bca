/** What a server has only once it has an address: without one it is alone, with no others to speak with. */
export function required<T>(part: T | undefined): T {
  if (part === undefined) throw new Error('this server has no address: set NETQ_ADDRESS')
  return part
}
