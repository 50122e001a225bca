import { SSO_USER_PREFIX, USER_ROLES, type UserRole } from '../../../model/protocol/roles.ts'
import type { SsoOptions } from '../../../model/settings/sso.ts'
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

/** Returns the user with the highest role of their groups. Throws SsoRefusal if they have none. */
export function identifyUser(claims: Claims, options: SsoOptions): SsoIdentity {
  const subject = sanitize(claims.sub, MAX_SUBJECT_CHARS)
  const user = SSO_USER_PREFIX + sanitize(readName(claims, options) ?? subject, MAX_NAME_CHARS)
  const groups = readGroups(claims, options)
  const role = USER_ROLES.findLast((one) => options[`${one}s`].some((group) => groups?.includes(group)))
  if (role) return { user, subject, role }
  const person = { user, arguments: { issuer: options.issuer, subject } }
  if (groups === undefined && hasGroupOverage(claims, options)) {
    const why = `${user} is in too many groups for the identity provider to list them. Ask its administrator to send only the groups that are assigned to netq, or application roles`
    throw new SsoRefusal('sso-group-overage', why, person)
  }
  const why = groups
    ? `${user} is in no group that has a role in netq`
    : `the identity provider sent no claim "${options.groupsClaim}" for ${user}, who therefore has no role in netq`
  throw new SsoRefusal('sso-no-role', `${why}. Ask an administrator for access`, person)
}

/** Returns undefined if the claim is absent. Some providers send a single group as a string. */
export function readGroups(claims: Claims, { groupsClaim }: SsoOptions): readonly unknown[] | undefined {
  const value = readClaim(claims, groupsClaim)
  return typeof value === 'string' ? [value] : Array.isArray(value) ? value : undefined
}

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
