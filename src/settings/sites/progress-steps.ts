import { defineMessage, fixedMessage } from '../../base/messages/catalog.ts'
import { safeNameSchema, safeTextSchema } from '../../base/messages/schemas.ts'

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
