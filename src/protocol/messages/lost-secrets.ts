import { z } from 'zod'
import type { SchemaOutput } from '../values/schemas.ts'
import { optionalField, safeNameSchema } from '../values/schemas.ts'

/** The object that a stored secret belongs to. */
export const secretOwnerFields = {
  kind: z.enum(['channel', 'proxy', 'credential', 'site', 'sso']),
  name: safeNameSchema,
  /** That of a channel or a credential. */
  type: optionalField(safeNameSchema),
}
export type SecretOwner = SchemaOutput<z.ZodObject<typeof secretOwnerFields>>

const CHANNEL_WORDS: Readonly<Record<string, string>> = {
  slack: 'webhook <url>',
  pagerduty: 'api-integration-key <integration-key>',
  webhook: 'url <url> secret <secret>',
  email: 'server <mail-server> from <sender> to <receiver> user <user> password <password>',
  alertmanager: 'url <url> (user <user> password <password>|token <token>)',
}

const LOGIN_WORDS: Readonly<Record<string, string>> = {
  'snmp-v3': ' user <user> auth <auth-protocol> privacy <privacy-protocol>',
  password: ' user <user>',
  'ssh-key': ' user <user> file <private-key>',
}

/** Returns a lowercase clause that ends with the command to enter the secret again. */
export function describeLostSecret({ kind, name, type = '' }: SecretOwner): string {
  if (kind === 'proxy')
    return "the password of the channels' proxy is lost. To enter it again, set `proxy` in /etc/netq/netq.yml"
  const [subject, command] = {
    channel: [`the channel ${name}`, `add channel ${type} ${name} ${CHANNEL_WORDS[type] ?? '...'}`],
    credential: [`the credential ${name}`, `add credential ${name} ${type}${LOGIN_WORDS[type] ?? ''}`],
    site: [`the site ${name}`, `set site ${name}`],
    sso: ['single sign-on', 'set sso <issuer> client-id <client-id> ...'],
  }[kind]
  return `the secret of ${subject} is lost. To enter it again, run: netq ${command}`
}
