import { parseDuration } from '../../base/text/parse/time.ts'
import { toWireCheckName } from '../../protocol/query/check-specs.ts'
import { suppressionRoutes } from '../../settings/record-routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { CHECK_HELP, NAME_HELP } from './value-help.ts'

export const suppressionCommands: AdminCommandSpecs = {
  'add suppression <name> check <check> [include <tests>] [hostname <hostname>] [about <text>] [for <span>]':
    {
      summary:
        'Accept the check failures that match for a set duration, or the present ones until they clear',
      values: {
        name: NAME_HELP,
        check: CHECK_HELP,
        text: "glob or /regex/ for a failure's interface, peer or reason, or column=pattern: swp51, 'peerName=swp5*'",
      },
      examples: [
        'netq add suppression maintenance check bgp hostname leaf01 for 2h',
        "netq add suppression spare-links check interfaces about 'swp3*'",
      ],
      route: suppressionRoutes.add,
      body({ name, check, tests, hostname, text, span }) {
        const forMs = parseDuration(String(span))
        return { name, check: toWireCheckName(check), tests, hostname, about: text, forMs }
      },
    },
  'show suppression': {
    summary: 'List the suppressions, with their expiry and creator',
    route: suppressionRoutes.show,
  },
  'del suppression <name>': {
    summary: 'Delete a suppression, so that its failures are reported again',
    values: { name: { description: 'suppression name', completeFrom: 'suppressions' } },
    route: suppressionRoutes.delete,
    body: ({ name }) => ({ name }),
  },
}
