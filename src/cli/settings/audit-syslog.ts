import {
  deleteAuditSyslogRoute,
  setAuditSyslogRoute,
  showAuditSyslogRoute,
} from '../../settings/audit-syslog/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readCaFile } from '../core/pem-files.ts'

const SYSLOG_PROTOCOLS = ['udp', 'tcp', 'tls'] as const
const SYSLOG_PORTS = { udp: 514, tcp: 514, tls: 6514 }

/** The commands that forward the audit log. `show audit` is a query. */
export const auditSyslogCommands: AdminCommandSpecs = {
  'set audit-syslog <ip> [port <1-65535>] [protocol (udp|tcp|tls)] [ca <file>] [server-name <name>]': {
    summary: 'Forward the audit log to a syslog server (default: TLS on port 6514; port 514 for TCP and UDP)',
    values: {
      file: "PEM file with the CA certificates that verify the syslog server's certificate",
      name: "DNS name in the syslog server's certificate (default: its IP address)",
    },
    examples: ['netq set audit-syslog 10.0.0.9 ca ca.pem server-name logs.example.net'],
    readsFile: true,
    route: setAuditSyslogRoute,
    body(args) {
      const { ip, file, name } = args
      const protocol = SYSLOG_PROTOCOLS.find((word) => args[word] === true) ?? 'tls'
      const port = Number(args['1-65535'] ?? SYSLOG_PORTS[protocol])
      return { host: ip, port, protocol, file, ca: file && readCaFile(String(file)), serverName: name }
    },
  },
  'show audit-syslog': {
    summary: 'Show where the audit log is forwarded, and whether that works',
    route: showAuditSyslogRoute,
  },
  'del audit-syslog': { summary: 'Stop forwarding the audit log', route: deleteAuditSyslogRoute },
}
