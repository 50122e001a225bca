import { safeNameSchema, safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import { defineDuplicateName, defineTooMany, defineUnknownName, nameFacts } from './shared-wording.ts'

export const siteErrors = {
  ...withHttpStatus(400, {
    'bad-site': defineMessage(
      { problem: safeTextSchema },
      (f) => `Cannot save the site. ${f.problem}. Nothing was changed.`,
    ),
    'unknown-site': defineMessage(
      { name: safeTextSchema, known: textListSchema },
      (f) => `Unknown site ${f.name}. Select all, or any of: ${f.known.join(', ')}`,
    ),
  }),
  ...withHttpStatus(404, {
    'no-site': defineUnknownName('site', 'sites', 'site'),
  }),
  ...withHttpStatus(409, {
    'site-taken': defineDuplicateName('Site', 'sites', 'site'),
    'many-sites': defineTooMany('sites', 'site'),
  }),
}

export const siteResults = {
  'site-saved': defineMessage(
    nameFacts,
    (f) =>
      `Saved site ${f.name}, which accepts the token. To query it, run: netq show agents --site ${f.name}`,
  ),
  'site-server-pinned': defineMessage(
    { server: safeNameSchema, fingerprint: safeTextSchema },
    (f) =>
      `Pinned ${f.server} with the fingerprint ${f.fingerprint}. To compare it, run at that site: netq config ts show server ${f.server}`,
  ),
  'site-named': defineMessage(nameFacts, (f) => `This cluster is now site ${f.name}.`),
  'site-deleted': defineMessage(
    nameFacts,
    (f) =>
      `Deleted site ${f.name}. If it had an API token, that stays valid until you delete it at that site.`,
  ),
}

/** The question of `netq add|set site`. These are part of `progressSteps`. */
export const siteSteps = {
  'site-server-presents': defineMessage(
    { server: safeNameSchema, fingerprint: safeTextSchema },
    (f) => `${f.server} presents the fingerprint ${f.fingerprint}`,
  ),
  'site-unconfirmed': fixedMessage(
    'netq sends the token only after you confirm each fingerprint. A script can give `fingerprint`. To compare them, run at that site: netq config ts show server <ip>',
  ),
}
