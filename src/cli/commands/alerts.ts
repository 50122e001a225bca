import { MAX_COMMENT_CHARS } from '../../contracts/alerts/alert.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

export const alertCommands: AdminCommandSpecs = {
  'ack alert <alert-id> [comment <remark>...]': {
    summary: 'Acknowledge a firing alert, to tell others that you are working on it',
    values: { remark: `up to ${MAX_COMMENT_CHARS} characters, shown with the alert` },
    examples: ["netq ack alert 12 comment 'replacing the optic, ticket 4711'"],
    path: '/v1/alerts/ack',
    body: (args) => ({ id: args['alert-id'], comment: args.remark }),
  },
  'accept alert <alert-id> [comment <remark>...]': {
    summary: 'Close a firing alert by accepting the present state, such as a port that is unplugged for good',
    aliases: { close: 'accept' },
    values: { remark: `up to ${MAX_COMMENT_CHARS} characters, shown with the alert` },
    examples: ["netq accept alert 12 comment 'server02 is retired'"],
    path: '/v1/alerts/accept',
    body: (args) => ({ id: args['alert-id'], comment: args.remark }),
  },
  'unack alert <alert-id>': {
    summary: 'Remove the acknowledgment of an alert',
    path: '/v1/alerts/unack',
    body: (args) => ({ id: args['alert-id'] }),
  },
}
