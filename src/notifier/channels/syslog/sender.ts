import type { ChannelContext } from '../define.ts'
import type { Channel } from '../types.ts'
import type { SyslogServer } from './target.ts'
import { TcpSyslogChannel } from './tcp.ts'
import { UdpSyslogChannel } from './udp.ts'

/** The messages are those of RFC 5424: UDP has one in a datagram, TCP counts their octets (RFC 6587). */
export function createSyslogChannel(server: SyslogServer, context: ChannelContext): Channel {
  return server.protocol === 'udp'
    ? new UdpSyslogChannel(server, context)
    : new TcpSyslogChannel(server, context)
}
