import { parseDuration } from '../../base/text/parse/time.ts'
import { deleteSsoRoute, setSsoRoute, showSsoRoute } from '../../settings/sso/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readCaFile } from '../core/pem-files.ts'

const AUTH_METHODS = ['basic', 'post', 'none'] as const
const GROUPS = '[administrators <admin-groups>] [operators <operator-groups>] [readers <reader-groups>]'
const CLAIMS = '[scopes <scopes>] [groups-claim <groups-claim>] [name-claim <name-claim>]'
const OPTIONS = `[url <urls>] [lifetime <span>] [auth (${AUTH_METHODS.join('|')})] [ca <file>]`
/** cts-auth first waits up to 5 s for the provider, which is the whole default. */
const SET_TIMEOUT_MS = 15_000

/** `\,` is a comma within an item, as in the distinguished name of a group. */
const splitList = (list: unknown): string[] | undefined =>
  list === undefined
    ? undefined
    : String(list)
        .split(/(?<!\\),/)
        .map((item) => item.replaceAll('\\,', ',').trim())

/** Commands that configure single sign-on for the console. */
export const ssoCommands: AdminCommandSpecs = {
  [`set sso <issuer> client-id <client-id> ${GROUPS} ${CLAIMS} ${OPTIONS}`]: {
    summary:
      'Let users log in to the console through an OpenID Connect provider. The client secret is asked for, or read from standard input; `auth none` is for a public client',
    values: {
      issuer: "the provider's issuer URL",
      'client-id': 'ID under which netq is registered at the provider',
      'admin-groups': 'groups whose members are administrators, separated by commas',
      'operator-groups': 'groups whose members are operators, separated by commas',
      'reader-groups': 'groups whose members are readers, separated by commas',
      scopes: 'scopes to request, separated by commas (default: openid,profile,email)',
      'groups-claim': 'claim that lists the groups, such as realm_access.roles (default: groups)',
      'name-claim': 'claim that names the user (default: preferred_username, or else email)',
      urls: "the console's URLs other than the servers' addresses, separated by commas",
      span: 'how long a session lasts, from 5m to 12h (default: 8h)',
      file: "PEM file with the CA certificates that verify the provider (default: the system's)",
    },
    examples: [
      'netq set sso https://login.example.net/realms/main client-id netq administrators net-admins operators noc url https://netq.example.net:9443',
    ],
    readsFile: true,
    timeoutMs: SET_TIMEOUT_MS,
    async readInput(args, io) {
      if (args.none || !io.readSecrets) return {}
      const [secret] = await io.readSecrets(['Client secret (empty to keep the current one): '])
      return secret ? { secret } : {}
    },
    secrets: { secret: 'client secret' },
    route: setSsoRoute,
    body: (args) => ({
      issuer: args.issuer,
      clientId: args['client-id'],
      secret: args.secret,
      auth: AUTH_METHODS.find((method) => args[method] === true),
      administrators: splitList(args['admin-groups']),
      operators: splitList(args['operator-groups']),
      readers: splitList(args['reader-groups']),
      scopes: splitList(args.scopes),
      groupsClaim: args['groups-claim'],
      nameClaim: args['name-claim'],
      urls: splitList(args.urls),
      lifetimeMs: args.span === undefined ? undefined : (parseDuration(String(args.span)) ?? 0),
      file: args.file,
      ca: args.file && readCaFile(String(args.file)),
    }),
  },
  'show sso': {
    summary: 'Show the single sign-on setting, and the redirect URIs to register at the provider',
    route: showSsoRoute,
  },
  'del sso': { summary: 'Turn single sign-on off, and end its sessions', route: deleteSsoRoute },
}
