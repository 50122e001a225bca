import { BlockList, isIP } from 'node:net'

/** Unspecified, multicast and broadcast addresses, which do not identify a single server. */
const NON_UNICAST = new BlockList()
NON_UNICAST.addSubnet('0.0.0.0', 8)
NON_UNICAST.addSubnet('224.0.0.0', 3)
NON_UNICAST.addAddress('::', 'ipv6')
NON_UNICAST.addSubnet('ff00::', 8, 'ipv6')

export const isUnicastAddress = (ip: string) => !NON_UNICAST.check(ip, isIP(ip) === 6 ? 'ipv6' : 'ipv4')
