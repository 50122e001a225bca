import { z } from 'zod'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import { ipSchema, type SchemaOutput } from '../values/schemas.ts'

const MAX_AUDIT_CA_CHARS = 32_000

/** The syslog server to which the audit log is forwarded. */
export const auditSyslogSchema = z.object({
  protocol: z.enum(['udp', 'tcp', 'tls']),
  host: ipSchema,
  port: z.int().min(1).max(65_535),
  /** With TLS: the trusted certificates, as PEM. */
  ca: z.exactOptional(z.string().max(MAX_AUDIT_CA_CHARS)),
  /** With TLS: the name that the server's certificate must have. Default: its address. */
  serverName: z.exactOptional(z.hostname()),
})
export type AuditSyslog = SchemaOutput<typeof auditSyslogSchema>

export const formatSyslogUrl = ({ protocol, host, port }: AuditSyslog): string =>
  `${protocol}://${formatEndpoint(host, port)}`
