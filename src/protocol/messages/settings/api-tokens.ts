import { optionalField, safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import {
  defineDuplicateName,
  defineTooMany,
  defineUnknownName,
  NAME_RULE,
  nameFacts,
} from './shared-wording.ts'

export const apiTokenErrors = {
  ...withHttpStatus(400, {
    'bad-token-name': fixedMessage(`A token name ${NAME_RULE}. Nothing was changed.`),
    'bad-token-scope': defineMessage(
      { known: textListSchema },
      (f) => `A token's scope must be a comma-separated list of ${f.known.join(', ')}. Nothing was changed.`,
    ),
    'history-scope-alone': fixedMessage(
      'The scope history extends show, check and trace to earlier times, so add one of them: scope show,history. Nothing was changed.',
    ),
    'bad-token-expiry': fixedMessage(
      'A token must expire after a positive duration of at most 10 years, such as 90d. Nothing was changed.',
    ),
  }),
  ...withHttpStatus(404, {
    'no-token': defineUnknownName('API token', 'tokens', 'api-token'),
  }),
  ...withHttpStatus(409, {
    'token-taken': defineDuplicateName('API token', 'tokens', 'api-token'),
    'many-tokens': defineTooMany('API tokens', 'api-token'),
  }),
}

export const apiTokenResults = {
  // With `json` the token is a fact; otherwise it is the only text on standard output.
  'api-token-made': defineMessage(
    {
      name: safeTextSchema,
      token: safeTextSchema,
      scopes: optionalField(textListSchema),
      expires: optionalField(safeTextSchema),
    },
    (f) =>
      `Created API token ${f.name}${f.scopes ? ` with the scope ${f.scopes.join(',')}` : ''}. It is valid on every telemetry server${f.expires ? ` until ${f.expires},` : ''} and will not be shown again.`,
  ),
  'api-token-deleted': defineMessage(
    nameFacts,
    (f) => `Deleted API token ${f.name}. Each server rejects it as soon as the change has replicated.`,
  ),
}
