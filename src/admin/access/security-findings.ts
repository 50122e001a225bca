import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import {
  type CatalogValue,
  defineCatalog,
  defineMessage,
  fixedMessage,
} from '../../protocol/messages/catalog.ts'
import {
  booleanFactSchema,
  nameListSchema,
  numberFactSchema,
  safeNameSchema,
  safeTextSchema,
  textListSchema,
} from '../../protocol/values/schemas.ts'

const servers = { servers: nameListSchema }
/** The first few hostnames, and the number of hosts omitted. */
const hosts = { hosts: textListSchema, more: numberFactSchema }
const formatHosts = (f: { readonly hosts: readonly string[]; readonly more: number }) =>
  f.hosts.join(', ') + (f.more > 0 ? ` and ${f.more} more` : '')

/** The findings of `netq config ts show security`: each is a weakness with its consequence, or an unknown. */
export const securityFindings = defineCatalog({
  'open-enrollment': fixedMessage(
    'Enrollment is open. Any host can join as unaccepted. It reads nothing, but can report false data, which raises alerts.',
  ),
  'passwords-disclosed-to-jump-hosts': defineMessage(
    hosts,
    (f) =>
      `Devices whose password is disclosed to their jump host: ${formatHosts(f)}. Root on the jump host can log in to every device that has this password.`,
  ),
  'tokens-without-expiry': defineMessage(
    { names: textListSchema },
    (f) => `API tokens without an expiry: ${f.names.join(', ')}. A leaked token works until it is deleted.`,
  ),
  'backups-not-encrypted': fixedMessage(
    'Backups are not encrypted. Any copy reveals the telemetry and the device configurations.',
  ),
  'unencrypted-backups-remain': defineMessage(
    servers,
    (f) =>
      `Unencrypted backups remain on ${f.servers.join(', ')}, with the telemetry and the device configurations.`,
  ),
  'unencrypted-history-remains': defineMessage(
    servers,
    (f) => `Unencrypted history backups remain on ${f.servers.join(', ')}, with the device configurations.`,
  ),
  'generated-certificate': defineMessage(
    servers,
    (f) =>
      `The console and the REST API use a generated certificate on ${f.servers.join(', ')}. Browsers cannot verify it, so users may accept an impostor's.`,
  ),
  'certificate-expiry': defineMessage(
    { server: safeNameSchema, validUntil: numberFactSchema, hasExpired: booleanFactSchema },
    (f) =>
      `The installed certificate of ${f.server} ${f.hasExpired ? 'expired' : 'expires'} at ${formatIsoSeconds(f.validUntil * 1000)}. Clients reject an expired certificate.`,
  ),
  'cluster-key-exposed': defineMessage(
    { formerMembers: textListSchema },
    (f) =>
      `The cluster key has not been rotated since ${f.formerMembers.join(', ')} left. A former member's passwords for replication and Sentinel still work.`,
  ),
  'key-rotation-unfinished': fixedMessage(
    'A rotation of the cluster key has not finished. The passwords of the old key still work.',
  ),
  'redis-not-restarted': defineMessage(
    servers,
    (f) =>
      `Redis or Sentinel still runs with earlier settings on ${f.servers.join(', ')}. After an upgrade, it shares a user with netqd and the console until it restarts.`,
  ),
  'audit-not-forwarded': fixedMessage(
    'The audit log is not forwarded. Someone with root on a telemetry server can erase it.',
  ),
  'audit-forwarding-fails': defineMessage(
    { problem: safeTextSchema },
    (f) => `Forwarding the audit log fails (${f.problem}). New entries exist only on the telemetry servers.`,
  ),
  'audit-forwarded-in-clear': fixedMessage(
    'The audit log is forwarded without TLS. An attacker on the path can read or change its entries.',
  ),
  'servers-unchecked': defineMessage(
    servers,
    (f) => `Servers that cannot be reached, and were not checked: ${f.servers.join(', ')}.`,
  ),
  'backups-unchecked': defineMessage(
    servers,
    (f) => `The backups on ${f.servers.join(', ')} cannot be read, so their encryption was not checked.`,
  ),
  'settings-unreadable': defineMessage(
    { problem: safeTextSchema },
    (f) => `The current settings cannot be checked on this server: ${f.problem}.`,
  ),
})

export type SecurityFinding = CatalogValue<typeof securityFindings>

const FORWARD_AUDIT_COMMAND = 'netq set audit-syslog <ip> protocol tls ca <file>'

/** `unknown` findings are the things that could not be checked. */
const REMEDIES: Readonly<
  Record<SecurityFinding['code'], readonly [status: 'weak' | 'unknown', fix: string]>
> = {
  'open-enrollment': ['weak', 'netq set enrollment token'],
  'passwords-disclosed-to-jump-hosts': [
    'weak',
    'netq add device <address> credential <name> jump-credential <other-name>, and then change the password',
  ],
  'tokens-without-expiry': [
    'weak',
    'netq add api-token <new-name> expires 90d, and then: netq del api-token <name>',
  ],
  'backups-not-encrypted': ['weak', 'netq add backup-recipient <name> key <public-key>'],
  'unencrypted-backups-remain': ['weak', 'on each of them: netq config ts backup'],
  'unencrypted-history-remains': ['weak', 'on each of them: netq config ts backup'],
  'generated-certificate': ['weak', 'on each of them: netq config ts add certificate <file> key <key-file>'],
  'certificate-expiry': ['weak', 'on that server: netq config ts add certificate <file> key <key-file>'],
  'cluster-key-exposed': ['weak', 'netq config ts rotate key'],
  'key-rotation-unfinished': ['weak', 'resolve what it waits for, as shown by: netq config ts show server'],
  'redis-not-restarted': ['weak', 'replicas restart by themselves; on the master: netq config ts step-down'],
  'audit-not-forwarded': ['weak', FORWARD_AUDIT_COMMAND],
  'audit-forwarding-fails': ['weak', 'restore the syslog server, and verify with: netq show audit-syslog'],
  'audit-forwarded-in-clear': ['weak', FORWARD_AUDIT_COMMAND],
  'servers-unchecked': ['unknown', 'netq config ts show server'],
  'backups-unchecked': ['unknown', 'netq check cluster'],
  'settings-unreadable': ['unknown', 'netq config ts show server config'],
}

export function toSecurityFindingJson(finding: SecurityFinding): object {
  const [status, fix] = REMEDIES[finding.code]
  return { ...securityFindings.toMessage(finding), status, fix }
}

export function formatSecurityReport(findings: readonly SecurityFinding[]): string {
  if (findings.length === 0) return 'No weak settings were found.\n'
  const paragraphs = findings.map((finding) => {
    const [status, fix] = REMEDIES[finding.code]
    const label = status === 'weak' ? 'Fix' : 'Check'
    return `${status.toUpperCase()}: ${securityFindings.format(finding)}\n  ${label}: ${fix}\n`
  })
  return paragraphs.join('\n')
}
