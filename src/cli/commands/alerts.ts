import { MAX_COMMENT_CHARS } from '../../protocol/alerts/alert.ts'
import {
  acceptAlertRoute,
  acknowledgeAlertRoute,
  unacceptRoute,
  unacknowledgeAlertRoute,
} from '../../protocol/alerts/routes.ts'
import { addSilenceRoute, endSilenceRoute } from '../../protocol/notifier/routes.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { RULE_HELP } from '../settings/notifier.ts'

const SILENCE_END = '(for <span>|until <end>)'
const COMMENT = '[comment <remark>...]'
const WINDOW_HELP = {
  start: 'start time, in UTC unless a zone is given: 22:00, 2026-11-23T22:00:00Z',
  end: 'end time, in UTC unless a zone is given: 02:00, 2026-11-24T02:00:00Z',
  remark: `up to ${MAX_COMMENT_CHARS} characters, shown with the silence`,
}

export const alertCommands: AdminCommandSpecs = {
  'ack alert <alert-id> [comment <remark>...]': {
    summary: 'Acknowledge a firing alert, to tell others that you are working on it',
    values: { remark: `up to ${MAX_COMMENT_CHARS} characters, shown with the alert` },
    examples: ["netq ack alert 12 comment 'replacing the optic, ticket 4711'"],
    route: acknowledgeAlertRoute,
    body: (args) => ({ id: args['alert-id'], comment: args.remark }),
  },
  'accept alert <alert-id> [comment <remark>...]': {
    summary: 'Close a firing alert by accepting the present state, such as a port that is unplugged for good',
    values: { remark: `up to ${MAX_COMMENT_CHARS} characters, shown with the alert` },
    examples: ["netq accept alert 12 comment 'server02 is retired'"],
    route: acceptAlertRoute,
    body: (args) => ({ id: args['alert-id'], comment: args.remark }),
  },
  'accept alert <alert-id> for <span> [comment <remark>...]': {
    summary: 'Close a firing alert for a set duration, after which what still fails pages again',
    values: { remark: `up to ${MAX_COMMENT_CHARS} characters, shown with the alert` },
    examples: ['netq accept alert 12 for 2d'],
    route: acceptAlertRoute,
    body: (args) => ({ id: args['alert-id'], for: args.span, comment: args.remark }),
  },
  'unaccept alert <alert-id>': {
    summary: 'Undo the acceptance of an alert, so that what still fails pages again',
    route: unacceptRoute,
    body: (args) => ({ alert: args['alert-id'] }),
  },
  'unaccept <name>': {
    summary: 'Undo an acceptance of any kind, and restore what it removed from the baseline',
    values: {
      name: { description: 'name, as listed by netq show acceptances', completeFrom: 'acceptances' },
    },
    examples: ['netq unaccept loss-3fa91c'],
    route: unacceptRoute,
    body: ({ name }) => ({ name }),
  },
  'unack alert <alert-id>': {
    summary: 'Remove the acknowledgment of an alert',
    route: unacknowledgeAlertRoute,
    body: (args) => ({ id: args['alert-id'] }),
  },
}

const toWindow = ({ start, end, span, weekly, remark }: QueryArguments) => ({
  from: start,
  until: end,
  for: span,
  weekly,
  comment: remark,
})

export const silenceCommands: AdminCommandSpecs = {
  [`silence <hostnames> [interface <interface>] ([from <start>] ${SILENCE_END}|for <span> from <start>) [weekly] ${COMMENT}`]:
    {
      summary: 'Hold back the notifications about nodes during maintenance, now or later',
      values: WINDOW_HELP,
      examples: [
        'netq silence leaf01 for 2h',
        "netq silence site=ams from 'sat 22:00 Europe/Amsterdam' until 02:00 weekly",
        "netq silence role=leaf from 22:00 until 02:00 comment 'upgrade, ticket 4711'",
      ],
      route: addSilenceRoute,
      body: (args) => ({ hostnames: args.hostnames, interface: args.interface, ...toWindow(args) }),
    },
  'unsilence <name> [interface <interface>]': {
    summary: 'End or cancel a silence. What is still broken is notified',
    values: {
      name: {
        description: 'name, as listed by netq show silences, or the hostnames as they were silenced',
        completeFrom: 'silence',
      },
    },
    examples: ['netq unsilence leaf01', 'netq unsilence silence-2'],
    route: endSilenceRoute,
    body: (args) => ({ name: args.name, interface: args.interface }),
  },
  [`add notifier silence <key> <value> from <start> ${SILENCE_END} [weekly] ${COMMENT}`]: {
    summary: 'Silence matching events from a later time on',
    values: { ...RULE_HELP, ...WINDOW_HELP },
    route: addSilenceRoute,
    body: (args) => ({ rule: [args.key, args.value], ...toWindow(args) }),
  },
}
