import { defineMessage, withHttpStatus } from '../../base/messages/catalog.ts'
import { numberFactSchema, textListSchema } from '../../base/messages/schemas.ts'

export const storeAccessErrors = withHttpStatus(409, {
  'agents-without-login': defineMessage(
    { hosts: textListSchema, more: numberFactSchema },
    (f) =>
      `These hosts cannot log in, and would stop reporting: ${f.hosts.join(', ')}${f.more > 0 ? ` and ${f.more} more` : ''}. Nothing was changed. Each needs a unique hostname, and TLS to the servers. Or run: netq revoke agent <hostname>`,
  ),
})
