import { defineMessage, fixedMessage, withHttpStatus } from '../../base/messages/catalog.ts'
import { textListSchema } from '../../base/messages/schemas.ts'
import { joinWithAnd } from '../../base/text/format/short-list.ts'

export const clearTextErrors = {
  ...withHttpStatus(400, {
    'bad-clear-text': fixedMessage('The clear-text setting must be allowed or refused. Nothing was changed.'),
  }),
  ...withHttpStatus(409, {
    'clear-text-needs': defineMessage(
      { servers: textListSchema },
      (f) =>
        `Cannot require TLS until all servers are healthy and support TLS: ${joinWithAnd(f.servers)} ${f.servers.length === 1 ? 'is' : 'are'} not ready. Check netq config ts show server. After an upgrade, run netq config ts step-down on the master. Nothing was changed.`,
    ),
  }),
}

export const clearTextResults = {
  'clear-text-refused': fixedMessage(
    'TLS is required (clear text is refused). Servers and agents that still use clear text switch to TLS within seconds.',
  ),
  'clear-text-allowed': fixedMessage(
    'Clear text is now allowed. Agents that have pinned the server certificates keep using TLS.',
  ),
  'look-at-clear-text': fixedMessage('To verify: netq show clear-text'),
}
