import type { SnmpLogin } from '../../src/settings/devices/credential.ts'

export const V2C_LOGIN = { type: 'snmp-v2c', community: 'lab-community' } as const satisfies SnmpLogin
export const V3_LOGIN = {
  type: 'snmp-v3',
  user: 'netq',
  auth: { protocol: 'sha256', passphrase: 'lab-auth-passphrase' },
  privacy: { protocol: 'aes', passphrase: 'lab-privacy-passphrase' },
} as const satisfies SnmpLogin

export interface SnmpdOptions {
  /** V2C_LOGIN and V3_LOGIN by default. Their words must need no quotes. */
  readonly logins?: readonly SnmpLogin[]
  /** Each gets traps, or informs. `target` is `address:port`. */
  readonly trapSinks?: readonly {
    readonly target: string
    readonly login: SnmpLogin
    readonly inform?: boolean
  }[]
  /** More lines of snmpd.conf. */
  readonly lines?: readonly string[]
}

const AUTH_NAMES = {
  md5: 'MD5',
  sha: 'SHA',
  sha224: 'SHA-224',
  sha256: 'SHA-256',
  sha384: 'SHA-384',
  sha512: 'SHA-512',
}
const PRIVACY_NAMES = { aes: 'AES', aes256: 'AES-256', aes256c: 'AES-256-C' }

/** Returns the arguments with which net-snmp's commands use this login. */
export function toLoginArguments(login: SnmpLogin): string[] {
  if (login.type === 'snmp-v2c') return ['-v', '2c', '-c', login.community]
  const { user, auth, privacy } = login
  return [
    ...['-v', '3', '-u', user, '-l', privacy ? 'authPriv' : auth ? 'authNoPriv' : 'noAuthNoPriv'],
    ...(auth ? ['-a', AUTH_NAMES[auth.protocol], '-A', auth.passphrase] : []),
    ...(privacy ? ['-x', PRIVACY_NAMES[privacy.protocol], '-X', privacy.passphrase] : []),
  ]
}

export function formatSnmpdConfig(options: SnmpdOptions): string {
  const { logins = [V2C_LOGIN, V3_LOGIN], trapSinks = [], lines = [] } = options
  const sinks = trapSinks.map(({ target, login, inform }) =>
    ['trapsess', ...(inform ? ['-Ci'] : []), ...toLoginArguments(login), target].join(' '),
  )
  return [...logins.flatMap(formatAccess), ...sinks, ...lines, ''].join('\n')
}

function formatAccess(login: SnmpLogin): string[] {
  if (login.type === 'snmp-v2c') return [`rocommunity ${login.community}`, `rocommunity6 ${login.community}`]
  const { user, auth, privacy } = login
  const keys = [
    ...(auth ? [AUTH_NAMES[auth.protocol], auth.passphrase] : []),
    ...(privacy ? [PRIVACY_NAMES[privacy.protocol], privacy.passphrase] : []),
  ]
  return [
    ['createUser', user, ...keys].join(' '),
    `rouser ${user} ${privacy ? 'priv' : auth ? 'auth' : 'noauth'}`,
  ]
}
