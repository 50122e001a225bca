import { parseDuration } from '../../base/text/parse/time.ts'
import { installLineRoute } from '../../protocol/access/routes.ts'
import { joinLineRoute } from '../../protocol/cluster/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

/** The commands that print a line to paste on a new node or server. */
export const setupLineCommands: AdminCommandSpecs = {
  'setup node [address <ip>] [expires <span>]': {
    summary: 'Print the line that installs, enrolls and upgrades the agent of a node',
    values: {
      ip: 'address at which the nodes reach this server',
      span: 'lifetime of its token (default: 1d)',
    },
    route: installLineRoute,
    body: ({ ip, span }) => ({ address: ip, forMs: span && parseDuration(String(span)) }),
  },
  'setup join <address>... [expires <span>]': {
    displayUsage: [
      'setup join <ip-master> <ip-replica> <ip-replica> [expires <span>]',
      'setup join <ip-reinstalled> [expires <span>]',
    ],
    summary:
      'Grow to three servers or replace one, and print the line that installs and joins each new server',
    values: {
      address: {
        description: 'the new server list, or one server of the present one',
        completeFrom: 'servers',
      },
      span: 'lifetime of the lines (default and maximum: 1h)',
    },
    examples: ['netq setup join 10.0.0.5 10.0.0.6 10.0.0.7'],
    route: joinLineRoute,
    body: ({ address, span }) => ({
      addresses: String(address).split(' '),
      forMs: span && parseDuration(String(span)),
    }),
  },
}
