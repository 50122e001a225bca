import { ApiError, apiErrors } from '../../contracts/messages/errors.ts'
import type { Transport } from '../../network/forwarding/packet.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'

const PROTOCOLS = ['icmp', 'tcp', 'udp'] as const

/** Returns undefined for the default, a ping. A port without a protocol means TCP. */
export function parseTransport(args: QueryArguments, isMacTrace: boolean): Transport | undefined {
  const refuse = (problem: string) => new ApiError(apiErrors.create('bad-packet', { problem }))
  const readNumber = (name: string, label: string, min: number) => {
    const text = getStringArgument(args, name)
    if (text === undefined) return undefined
    if (/^\d{1,5}$/.test(text) && Number(text) >= min && Number(text) <= 65_535) return Number(text)
    throw refuse(`the ${label} must be a number from ${min} to 65535`)
  }
  const [destinationPort, sourcePort] = [
    readNumber('dst-port', 'port', 1),
    readNumber('src-port', 'source port', 1),
  ]
  const [size, name] = [readNumber('packet-size', 'size', 28), getStringArgument(args, 'ip-protocol')]
  const hasPort = destinationPort !== undefined || sourcePort !== undefined
  if (!hasPort && size === undefined && name === undefined) return undefined
  if (isMacTrace) throw refuse('a trace to a MAC address takes no protocol, port or size')
  const protocol = PROTOCOLS.find((one) => one === (name?.toLowerCase() ?? (hasPort ? 'tcp' : 'icmp')))
  if (!protocol) throw refuse('the protocol must be icmp, tcp or udp')
  if (protocol === 'icmp' && hasPort) throw refuse('ICMP has no ports; use protocol tcp or udp')
  return {
    protocol,
    destinationPort,
    sourcePort: protocol === 'icmp' ? undefined : (sourcePort ?? 'ephemeral'),
    size,
  }
}
