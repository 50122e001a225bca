import type { FieldForm } from '../framework/section-form.ts'
import { isEncryptedKey } from './private-key.ts'

// The CLI loads this file at every start, so it must not import zod.

export const SNMP_AUTH_PROTOCOLS = ['md5', 'sha', 'sha224', 'sha256', 'sha384', 'sha512'] as const
/** `aes256` is net-snmp's key expansion, and `aes256c` Cisco's. Node's OpenSSL has no DES. */
export const SNMP_PRIVACY_PROTOCOLS = ['aes', 'aes256', 'aes256c'] as const

/** The values of a login type's usage line, by name. */
export type LoginValues = Readonly<Record<string, string | undefined>>

interface LoginValue {
  /** The help, and the rule that an invalid value is told. */
  readonly description: string
  readonly form: FieldForm
  readonly choices?: readonly string[]
  /** The value's place in the stored login. */
  readonly path: string
  /** Marks a secret. The CLI asks for one that is omitted, unless `isNeeded` returns false. */
  readonly secret?: { readonly prompt: string; isNeeded?(values: LoginValues): boolean }
  /** The command names a file, or else standard input has it. The CLI sends the content. */
  readonly isFile?: true
}

export interface LoginType {
  readonly label: string
  readonly summary: string
  /** What follows `netq add credential <name> <type>`. */
  readonly usage: string
  readonly example: string
  readonly values: Readonly<Record<string, LoginValue>>
  /** Explains a mistake that the schema cannot. It must not quote a value, which may be a secret. */
  findProblem?(values: LoginValues): string | undefined
}

const USER = {
  description: '1 to 64 characters, without spaces or colons',
  path: 'user',
  form: { label: 'User', isRequired: true },
} as const

/** The commands, their prompts and `show credentials` derive from this table. `loginSchema` validates. */
export const LOGIN_TYPES = {
  'snmp-v2c': {
    label: 'SNMP v2c',
    summary: 'an SNMP v2c community',
    usage: '[community [<secret>]]',
    example: '',
    values: {
      secret: {
        description: '1 to 255 characters',
        path: 'community',
        form: { label: 'Community', isRequired: true },
        secret: { prompt: 'Community' },
      },
    },
  },
  'snmp-v3': {
    label: 'SNMP v3',
    summary: 'an SNMP v3 user',
    usage:
      'user <user> [auth <auth-protocol> [<auth-secret>]] [privacy <privacy-protocol> [<privacy-secret>]] [context <context-name>]',
    example: 'user netq auth sha256 privacy aes',
    values: {
      user: { description: '1 to 32 characters', path: 'user', form: { label: 'User', isRequired: true } },
      'auth-protocol': {
        description: `one of ${SNMP_AUTH_PROTOCOLS.join(', ')}`,
        choices: SNMP_AUTH_PROTOCOLS,
        path: 'auth.protocol',
        form: { label: 'Authentication protocol' },
      },
      'auth-secret': {
        description: '8 to 255 characters',
        path: 'auth.passphrase',
        form: { label: 'Authentication passphrase' },
        secret: { prompt: 'Authentication passphrase', isNeeded: (values) => 'auth-protocol' in values },
      },
      'privacy-protocol': {
        description: "aes (128 bits), aes256, or aes256c (Cisco's AES-256)",
        choices: SNMP_PRIVACY_PROTOCOLS,
        path: 'privacy.protocol',
        form: { label: 'Privacy protocol' },
      },
      'privacy-secret': {
        description: '8 to 255 characters',
        path: 'privacy.passphrase',
        form: { label: 'Privacy passphrase' },
        secret: { prompt: 'Privacy passphrase', isNeeded: (values) => 'privacy-protocol' in values },
      },
      'context-name': {
        description: 'up to 32 characters',
        path: 'context',
        form: { label: 'Context', isRare: true },
      },
    },
    findProblem({ 'auth-protocol': auth, 'privacy-protocol': privacy }) {
      if (/^(3-?|cbc-?)?des(56)?$/i.test(privacy ?? ''))
        return 'DES and 3DES are not supported. Configure AES on the device, and use: privacy aes'
      return privacy !== undefined && auth === undefined ? 'SNMP v3 has no privacy without auth' : undefined
    },
  },
  password: {
    label: 'Password',
    summary: 'a user and password for eAPI or SSH',
    usage: '[enable [<enable-secret>]] user <user> [<secret>]',
    example: 'user netq',
    values: {
      user: USER,
      secret: {
        description: '1 to 255 characters',
        path: 'password',
        form: { label: 'Password', isRequired: true },
        secret: { prompt: 'Password' },
      },
      'enable-secret': {
        description: '1 to 255 characters',
        path: 'enable',
        form: { label: 'Enable secret', isRare: true },
        secret: { prompt: 'Enable secret', isNeeded: (values) => 'enable' in values },
      },
    },
  },
  'ssh-key': {
    label: 'SSH key',
    summary: 'a user and private key for SSH',
    usage: 'user <user> [file <private-key>] [passphrase <secret>]',
    example: 'user netq file id_ed25519',
    values: {
      user: USER,
      'private-key': {
        description: 'a private key as ssh-keygen writes it, of up to 16 kB',
        path: 'key',
        form: { label: 'Private key', isRequired: true },
        isFile: true,
      },
      secret: {
        description: '1 to 255 characters',
        path: 'passphrase',
        form: { label: 'Passphrase' },
        secret: { prompt: 'Passphrase', isNeeded: (values) => isEncryptedKey(values['private-key'] ?? '') },
      },
    },
    findProblem: ({ 'private-key': key = '', secret }) =>
      isEncryptedKey(key) && !secret
        ? 'The key is encrypted. Give it with `file`, and netq asks for its passphrase'
        : undefined,
  },
} as const satisfies Readonly<Record<string, LoginType>>

/** A file names each value after its place in the stored login: `auth.passphrase` is `auth_passphrase`. */
export const toLoginFileKey = (path: string): string => path.replace('.', '_')

export const findLoginType = (name: string): LoginType | undefined =>
  Object.hasOwn(LOGIN_TYPES, name) ? LOGIN_TYPES[name as keyof typeof LOGIN_TYPES] : undefined
