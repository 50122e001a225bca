import { BlockList, isIP } from 'node:net'
import type { z } from 'zod'

/** Another machine's syslog, as `syslog_server: tcp://10.0.0.9:514` names it. */
export interface SyslogServer {
  readonly protocol: 'udp' | 'tcp'
  /** An IPv4 or IPv6 address. */
  readonly host: string
  readonly port: number
}

/**
 * Unspecified, multicast and broadcast: no machine has them for itself, and that a line was taken would never
 * be known.
 */
const NON_UNICAST = new BlockList()
NON_UNICAST.addSubnet('0.0.0.0', 8)
NON_UNICAST.addSubnet('224.0.0.0', 3)
NON_UNICAST.addAddress('::', 'ipv6')
NON_UNICAST.addSubnet('ff00::', 8, 'ipv6')

export function syslogServerSchema({ string }: typeof z) {
  const message =
    '`syslog_server` must be udp:// or tcp:// with a unicast IP address and a port, such as udp://10.0.0.9:514'
  return string(message).transform((text, context): SyslogServer => {
    const server = parseSyslogUrl(text)
    if (!server) context.addIssue({ code: 'custom', message: message })
    return server ?? { protocol: 'udp', host: '', port: 0 }
  })
}

/** As netq.yml has it: `udp://10.0.0.9:514`, `tcp://[2001:db8::9]:601`. */
export function formatSyslogUrl({ protocol, host, port }: SyslogServer): string {
  return `${protocol}://${host.includes(':') ? `[${host}]` : host}:${port}`
}

function parseSyslogUrl(text: string): SyslogServer | undefined {
  const [, protocol, host = '', digits = ''] = /^(udp|tcp):\/\/(.+):(\d{1,5})$/.exec(text) ?? []
  const bare = host.replace(/^\[(.*:.*)\]$/, '$1')
  const port = Number(digits)
  // An IPv6 address needs its brackets: its last group would be taken for the port.
  const isAddress = isIP(bare) === 4 || (isIP(bare) === 6 && bare !== host)
  if (!isAddress || NON_UNICAST.check(bare, isIP(bare) === 6 ? 'ipv6' : 'ipv4') || port < 1 || port > 65535)
    return undefined
  return { protocol: protocol as 'udp' | 'tcp', host: bare, port }
}
