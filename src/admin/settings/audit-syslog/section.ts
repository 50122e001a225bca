/** The configuration file does not have this setting, because an API token may apply a file. */

import { parseCertificates } from '../../../base/text/net/certificates.ts'
import { isUnicastAddress } from '../../../base/text/net/ip.ts'
import { type AuditSyslog, auditSyslogSchema } from '../../../protocol/access/audit-syslog.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { type RecordWrite, toRecordWrite } from '../../../settings/configuration-edit.ts'
import type { EditContext } from '../framework/section.ts'

/** The last failure to forward is about the previous server. */
const CLEAR_PROBLEM: RecordWrite = { hash: 'audit-state', field: 'problem', text: '' }

export async function setAuditSyslog({ write }: EditContext, body: unknown): Promise<AuditSyslog> {
  const syslog = parseAuditSyslog(body)
  await write({ records: [toRecordWrite('audit-state', 'syslog', syslog), CLEAR_PROBLEM] })
  return syslog
}

export async function deleteAuditSyslog({ write }: EditContext): Promise<void> {
  const deletion: RecordWrite = {
    hash: 'audit-state',
    field: 'syslog',
    text: '',
    requires: { is: 'existing' },
  }
  const { outcome } = await write({ records: [deletion, CLEAR_PROBLEM] })
  if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-audit-syslog'))
}

function parseAuditSyslog(body: unknown): AuditSyslog {
  const reject = (problem: string) => new ApiError(apiErrors.create('bad-audit-syslog', { problem }))
  const { data, error } = auditSyslogSchema.safeParse(body)
  if (!data) throw reject(`${error.issues[0]!.path.join('.') || 'request'}: ${error.issues[0]!.message}`)
  if (!isUnicastAddress(data.host)) throw reject(`${data.host} is not a unicast address`)
  if (data.protocol !== 'tls') {
    if (data.ca === undefined && data.serverName === undefined) return data
    throw reject('ca and server-name require protocol tls')
  }
  if (data.ca === undefined)
    throw reject(
      "protocol tls requires ca <file>, with the certificate of the server's CA. To send the log unencrypted, give protocol tcp",
    )
  const certificates = parseCertificates(data.ca)
  if (!certificates) throw reject('the CA file must contain valid certificates in PEM format')
  // Only the certificates are stored, even if the file also has a private key.
  return { ...data, ca: certificates.join('') }
}
