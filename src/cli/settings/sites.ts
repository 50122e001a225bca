import { siteRoutes } from '../../settings/sites/routes.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import type { CommandIo } from '../core/io.ts'

const NAME_HELP = 'up to 32 letters, digits, dots, dashes or underscores'
const KNOWN_NAME_HELP = { description: 'site name', completeFrom: 'sites' } as const
const ACCESS_HELP = {
  'site-servers': "the IP addresses of the site's telemetry servers, separated by commas",
  fingerprints:
    'their fingerprints, separated by commas, as netq config ts show server <ip> prints them there (default: netq shows them, and asks)',
}

const toList = (value: unknown) => (typeof value === 'string' ? value.split(',') : undefined)

/** A token on a command line would be visible in the process list and the shell's history. */
const withToken = {
  readsFile: true as const,
  confirmsFingerprints: true as const,
  async readInput({ name }: QueryArguments, io: CommandIo) {
    const [token = ''] = (await io.readSecrets?.([`API token of site ${name}: `])) ?? []
    return { token: token.trim() }
  },
  body: (args: QueryArguments) => ({
    name: args.name,
    addresses: toList(args['site-servers']),
    fingerprint: toList(args.fingerprints),
    token: args.token,
  }),
}

/** Commands for the other clusters that `--site` can query. */
export const siteCommands: AdminCommandSpecs = {
  'add site <name> server <site-servers> [fingerprint <fingerprints>] [yes]': {
    summary: 'Add another cluster for queries with --site. Its API token is read from standard input',
    values: { name: NAME_HELP, ...ACCESS_HELP },
    examples: ['netq add site paris server 10.2.0.5,10.2.0.6,10.2.0.7'],
    route: siteRoutes.add,
    ...withToken,
  },
  'add site <name> local': {
    summary: 'Name this cluster in the results of queries with --site (default: local)',
    values: { name: NAME_HELP },
    examples: ['netq add site london local'],
    route: siteRoutes.add,
    body: ({ name }) => ({ name, local: true }),
  },
  'set site <name> [server <site-servers>] [fingerprint <fingerprints>] [yes]': {
    summary: "Replace a site's API token, which is read from standard input, and optionally its servers",
    values: { name: KNOWN_NAME_HELP, ...ACCESS_HELP },
    examples: ['netq set site paris server 10.2.0.5,10.2.0.6,10.2.0.8'],
    route: siteRoutes.set,
    ...withToken,
  },
  'show site': {
    summary: 'List the sites, with their servers and pinned fingerprints',
    route: siteRoutes.show,
  },
  'del site <name>': {
    summary: 'Delete a site and its stored token. The cluster itself is not affected',
    values: { name: KNOWN_NAME_HELP },
    route: siteRoutes.delete,
    body: ({ name }) => ({ name }),
  },
}
