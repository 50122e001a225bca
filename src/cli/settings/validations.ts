import { parseDuration } from '../../base/text/parse/time.ts'
import { toWireCheckName } from '../../protocol/query/check-specs.ts'
import { validationRoutes } from '../../settings/record-routes.ts'
import {
  SAVED_TRACE_USAGE,
  TRACE_ARGUMENT_NAMES,
  TRACE_CHECK,
} from '../../settings/validations/saved-trace.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { CHECK_HELP, NAME_HELP } from './value-help.ts'

/** The commands that schedule checks and traces. */
export const validationCommands: AdminCommandSpecs = {
  'add validation <name> type <check> every <span> [include <tests>|exclude <tests>] [hostnames <hostnames>]':
    {
      summary: 'Name a view of a check, whose history has a row for each interval',
      values: { name: NAME_HELP, check: CHECK_HELP },
      examples: [
        'netq add validation peering type bgp every 5m',
        'netq add validation leafs type mtu every 1h include 0 hostnames leaf01,leaf02',
      ],
      route: validationRoutes.add,
      body({ name, check, span, include, exclude, tests, hostnames }) {
        const args = { include, exclude, tests, hostnames }
        return { name, check: toWireCheckName(check), every: parseDuration(String(span)), args }
      },
    },
  'config ts show validation': {
    summary: 'List the validations, with their interval and creator',
    route: validationRoutes.show,
  },
  'del validation <name>': {
    summary: 'Delete a validation',
    values: { name: { description: 'validation name', completeFrom: 'validations' } },
    route: validationRoutes.delete,
    body: ({ name }) => ({ name }),
  },
  // NetQ alerts only with `alert-on-failure`. Here every rule does.
  [`add trace name <name> ${SAVED_TRACE_USAGE} interval <span> [alert-on-failure]`]: {
    summary:
      'Watch a path as a rule of the intent, which alerts when packets are dropped, and record its results',
    values: { name: NAME_HELP },
    examples: ['netq add trace name web 172.16.10.103 from server01 bidir interval 5m'],
    route: validationRoutes.add,
    body(typed) {
      const args = Object.fromEntries(TRACE_ARGUMENT_NAMES.map((name) => [name, typed[name]]))
      return { name: typed.name, check: TRACE_CHECK, every: parseDuration(String(typed.span)), args }
    },
  },
  'del trace <name>': {
    summary: 'Delete a scheduled trace',
    values: { name: { description: 'trace name', completeFrom: 'validations' } },
    route: validationRoutes.delete,
    body: ({ name }) => ({ name }),
  },
}
