import type { AuditArguments } from '../../../protocol/access/audit-events.ts'

/** The codes of failed logins in the audit log. */
type SsoRefusalCode = 'sso-invalid' | 'sso-provider' | 'sso-no-role' | 'sso-group-overage'

/** A login that has failed. The message is for the user, and contains no secret. */
export class SsoRefusal extends Error {
  readonly code: SsoRefusalCode
  /** Present if the provider has identified the user. */
  readonly person: { readonly user: string; readonly arguments: AuditArguments } | undefined

  constructor(code: SsoRefusalCode, message: string, person?: SsoRefusal['person']) {
    super(message)
    this.code = code
    this.person = person
  }
}
