import { isIP } from 'node:net'
import type { z } from 'zod'
import { formatEndpoint, stripBrackets } from '../../base/text/net/endpoint.ts'
import { isUnicastAddress } from '../../base/text/net/ip.ts'

/** A remote syslog server, parsed from a setting such as `syslog_server: tcp://10.0.0.9:514`. */
export interface SyslogServer {
  readonly protocol: 'udp' | 'tcp'
  /** An IPv4 or IPv6 address. */
  readonly host: string
  readonly port: number
}

export function syslogServerSchema({ string }: typeof z) {
  const message =
    '`syslog_server` must be udp:// or tcp:// with a unicast IP address and a port, such as udp://10.0.0.9:514'
  return string(message).transform((text, context): SyslogServer => {
    const server = parseSyslogUrl(text)
    if (!server) context.addIssue({ code: 'custom', message })
    return server ?? { protocol: 'udp', host: '', port: 0 }
  })
}

/** Formats the server as in netq.yml: `udp://10.0.0.9:514` or `tcp://[2001:db8::9]:601`. */
export function formatSyslogUrl({ protocol, host, port }: SyslogServer): string {
  return `${protocol}://${formatEndpoint(host, port)}`
}

function parseSyslogUrl(text: string): SyslogServer | undefined {
  const [, protocol, host = '', digits = ''] = /^(udp|tcp):\/\/(.+):(\d{1,5})$/.exec(text) ?? []
  const bare = stripBrackets(host)
  const port = Number(digits)
  // An IPv6 address requires brackets, or its last group would be read as the port.
  const isAddress = isIP(bare) === 4 || (isIP(bare) === 6 && bare !== host)
  if (!isAddress || !isUnicastAddress(bare) || port < 1 || port > 65535) return undefined
  return { protocol: protocol as 'udp' | 'tcp', host: bare, port }
}
