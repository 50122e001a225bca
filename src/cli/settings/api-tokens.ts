import { parseDuration } from '../../base/text/parse/time.ts'
import { TOKEN_SCOPES } from '../../settings/api-tokens/scopes.ts'
import { apiTokenRoutes } from '../../settings/record-routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { NAME_HELP } from './value-help.ts'

export const apiTokenCommands: AdminCommandSpecs = {
  'add api-token <name> [scope <scopes>] [expires <span>]': {
    summary: 'Create a REST API token, valid on all servers. The token is shown only once',
    values: {
      name: NAME_HELP,
      scopes: {
        description:
          'comma-separated kinds of request that it may make (default: all but audit, acknowledge, accept, silence, change and configure)',
        choices: TOKEN_SCOPES,
        isList: true,
      },
    },
    examples: ['netq add api-token dashboard', 'netq add api-token pipeline scope check,trace expires 90d'],
    route: apiTokenRoutes.add,
    body: ({ name, scopes, span }) => ({ name, scopes, forMs: span && parseDuration(String(span)) }),
  },
  'show api-token': {
    summary: 'List the REST API tokens, with their creator, scope, expiry and last use',
    route: apiTokenRoutes.show,
  },
  'del api-token <name>': {
    summary: 'Revoke a REST API token on all servers',
    values: { name: { description: 'token name', completeFrom: 'tokens' } },
    route: apiTokenRoutes.delete,
    body: ({ name }) => ({ name }),
  },
}
