import { safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'

export const ssoErrors = {
  ...withHttpStatus(400, {
    'bad-sso': defineMessage(
      { problem: safeTextSchema },
      (f) => `Cannot set up single sign-on: ${f.problem}. Nothing was changed.`,
    ),
  }),
  ...withHttpStatus(404, {
    'no-sso': fixedMessage('Single sign-on is not set up. Nothing was changed.'),
  }),
}

export const ssoResults = {
  'sso-set': defineMessage(
    { issuer: safeTextSchema, redirectUris: textListSchema },
    (f) =>
      `The console now offers single sign-on through ${f.issuer}. At the provider, register the redirect URIs that browsers use: ${f.redirectUris.join(' ')}`,
  ),
  'sso-deleted': fixedMessage('Single sign-on is off.'),
  'sso-sessions-ended': fixedMessage('All single sign-on sessions have ended.'),
}
