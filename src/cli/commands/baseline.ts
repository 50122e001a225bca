import { acceptLossRoute, learnBaselineRoute } from '../../protocol/alerts/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

export const baselineCommands: AdminCommandSpecs = {
  'accept loss (<loss-id>|all)': {
    summary: 'Stop expecting something that used to work, so that netq check reachability passes without it',
    values: { 'loss-id': 'the Loss ID of a failure of netq check reachability' },
    examples: ['netq accept loss 3fa9c1', 'netq accept loss all'],
    route: acceptLossRoute,
    body: (args) => ({ id: args.all ? 'all' : args['loss-id'] }),
  },
  'learn baseline': {
    summary: 'Expect everything that works now, without waiting two minutes. This accepts no loss',
    route: learnBaselineRoute,
  },
}
