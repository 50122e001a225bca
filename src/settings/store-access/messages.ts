import { defineMessage, withHttpStatus } from '../../base/messages/catalog.ts'
import { numberFactSchema, textListSchema } from '../../base/messages/schemas.ts'
import { defineUnverifiedRestriction } from '../framework/message-forms.ts'

export const storeAccessErrors = withHttpStatus(409, {
  'store-access-unverified': defineUnverifiedRestriction('store access'),
  'agents-without-login': defineMessage(
    { hosts: textListSchema, more: numberFactSchema },
    (f) =>
      `These hosts cannot log in, and would stop reporting: ${f.hosts.join(', ')}${f.more > 0 ? ` and ${f.more} more` : ''}. Nothing was changed. Each needs netq 0.3.0, a unique hostname, and TLS to the servers. Or run: netq revoke agent <hostname>`,
  ),
})
