import {
  LIMITS_HELP_TEXT,
  limitNames,
  MAX_LIMIT_VALUE,
  toLimitCliName,
} from '../../protocol/values/limits.ts'
import { setLimitRoute, showLimitsRoute } from '../../settings/limits/routes.ts'
import { queryableTableTitles } from '../../tables/index.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

const LIMIT_CHOICES = limitNames.map(toLimitCliName).join('|')
const LIMIT_RANGE = `1-${MAX_LIMIT_VALUE}`
const TABLE_CHOICES = queryableTableTitles.join('|')

export const limitCommands: AdminCommandSpecs = {
  [`set limit (${LIMIT_CHOICES}) (<${LIMIT_RANGE}>|default) [${TABLE_CHOICES}]`]: {
    summary: 'Set a per-host or cluster-wide limit. Agents spool the updates that exceed it',
    values: { [LIMIT_RANGE]: LIMITS_HELP_TEXT },
    examples: ['netq set limit rows 2000000', 'netq set limit history-days 7 route'],
    route: setLimitRoute,
    body: (args) => ({
      name: limitNames.find((name) => args[toLimitCliName(name)]),
      amount: args[LIMIT_RANGE] && Number(args[LIMIT_RANGE]),
      table: queryableTableTitles.find((name) => args[name]),
    }),
  },
  [`add retention (all|${TABLE_CHOICES}) <retention>`]: {
    summary: 'Set history retention by age or size (the history-days and history-gigabytes limits)',
    examples: ['netq add retention all 90d', 'netq add retention route 20GB'],
    route: setLimitRoute,
    body: (args) => ({
      name: String(args.retention).endsWith('d') ? 'past-days' : 'past-gigabytes',
      amount: Number.parseInt(String(args.retention), 10),
      table: queryableTableTitles.find((name) => args[name]),
    }),
  },
  'show limits': { summary: 'Show the per-host and cluster-wide limits', route: showLimitsRoute },
}
