import type { AuditArguments } from '../../../protocol/access/audit-events.ts'
import { SSO_USER_PREFIX, USER_ROLES, type UserRole } from '../../../protocol/values/roles.ts'
import type { SsoOptions } from '../../../settings/sso/schema.ts'
import { SsoRefusal } from './refusal.ts'

/** With its prefix, a name fits wherever an account's name is stored. */
const MAX_NAME_CHARS = 90
/** The limit of OpenID Connect. */
const MAX_SUBJECT_CHARS = 255
const DEFAULT_NAME_CLAIMS = ['preferred_username', 'email']

export type Claims = Readonly<Record<string, unknown>> & { readonly sub: string }

export interface SsoIdentity {
  readonly user: string
  /** The provider's permanent ID of the person. A name may change, and need not be unique. */
  readonly subject: string
  readonly role: UserRole
}

/** The claims of the ID token, which have priority, and the user info if it was requested. */
export type ClaimSets = readonly [idToken: Claims, userInfo?: Claims]

/** Returns the user with the highest role of their groups. Throws SsoRefusal if they have none. */
export function identifyUser([idToken, userInfo = idToken]: ClaimSets, options: SsoOptions): SsoIdentity {
  const subject = sanitize(idToken.sub, MAX_SUBJECT_CHARS)
  const name = readName(idToken, options) ?? readName(userInfo, options) ?? subject
  const user = SSO_USER_PREFIX + sanitize(name, MAX_NAME_CHARS)
  const groups = readGroups(idToken, options) ?? readGroups(userInfo, options)
  const role = USER_ROLES.findLast((one) => options[`${one}s`].some((group) => groups?.includes(group)))
  if (role) return { user, subject, role }
  // Providers spell groups in their own ways, such as paths or IDs, so the audit log shows what has arrived.
  const received = groups && toGroupArguments(groups.filter((group) => typeof group === 'string'))
  const person = { user, arguments: { issuer: options.issuer, subject, ...received } }
  if (groups === undefined && hasGroupOverage(idToken, options)) {
    const why = `${user} is in too many groups for the identity provider to list them. Ask its administrator to send only the groups that are assigned to netq, or application roles`
    throw new SsoRefusal('sso-group-overage', why, person)
  }
  const why = groups
    ? `${user} is in no group that has a role in netq`
    : [idToken, userInfo].some((claims) => hasUnverifiedEmail(claims, options))
      ? `the identity provider has not verified the email address of ${user}, who therefore has no role in netq`
      : `the identity provider sent no claim "${options.groupsClaim}" for ${user}, who therefore has no role in netq`
  throw new SsoRefusal('sso-no-role', `${why}. Ask an administrator for access`, person)
}

/** An audit entry cuts a value at 256 characters, so a longer list goes on in `groups2` and so on. */
function toGroupArguments(groups: readonly string[]): AuditArguments {
  const [first = '', ...more] = groups.join(',').match(/.{1,255}(,|$)|.{255}/gs) ?? []
  const rest = Object.fromEntries(more.map((part, i) => [`groups${i + 2}`, part]))
  return { ...(more.length > 0 && { groupCount: groups.length }), groups: first, ...rest }
}

/** Returns undefined if the claim is absent or unusable. Some providers send a single group as a string. */
export function readGroups(claims: Claims, options: SsoOptions): readonly unknown[] | undefined {
  if (hasUnverifiedEmail(claims, options)) return undefined
  const value = readClaim(claims, options.groupsClaim)
  return typeof value === 'string' ? [value] : Array.isArray(value) ? value : undefined
}

/** Where a provider has no groups, roles go by email address. Users can often enter any address there. */
const hasUnverifiedEmail = (claims: Claims, { groupsClaim }: SsoOptions) =>
  groupsClaim === 'email' && claims.email !== undefined && String(claims.email_verified) !== 'true'

export function readName(claims: Claims, { nameClaim }: SsoOptions): string | undefined {
  return (nameClaim === undefined ? DEFAULT_NAME_CLAIMS : [nameClaim])
    .map((name) => readClaim(claims, name))
    .find((value): value is string => typeof value === 'string' && value.trim() !== '')
}

/** Entra ID replaces more than 200 groups with a reference to its own API. */
export function hasGroupOverage(claims: Claims, { groupsClaim }: SsoOptions): boolean {
  return readClaim(claims, `_claim_names.${groupsClaim}`) !== undefined || claims.hasgroups === true
}

/** A name with dots is a claim of that name, such as a URL, or else a path into nested claims. */
function readClaim(claims: Claims, name: string): unknown {
  const readField = (value: unknown, key: string) =>
    typeof value === 'object' && value !== null && Object.hasOwn(value, key)
      ? (value as Claims)[key]
      : undefined
  return readField(claims, name) ?? name.split('.').reduce(readField, claims)
}

/** Users may choose their names. Without spaces, one cannot imitate the text around it: `a (as root)`. */
const sanitize = (text: string, maxChars: number) =>
  text
    .trim()
    .slice(0, maxChars)
    .replace(/[\p{C}\p{Z}]/gu, '_')
