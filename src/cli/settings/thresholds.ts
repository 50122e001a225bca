import { parseDuration } from '../../base/text/parse/time.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { THRESHOLD_EVENT_IDS } from '../../settings/thresholds/events.ts'
import { addThresholdRoute, deleteThresholdRoute } from '../../settings/thresholds/routes.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

const OPTIONS = [
  '[scope <scope>]',
  `[severity (${SEVERITIES.join('|').toLowerCase()})]`,
  '[is_active (true|false)]',
  '[suppress_until <0-31622400>]',
  '[threshold_type (user_set|vendor_set)]',
  '[threshold <threshold-value>]',
  '[recovery (<recovery-value>|none)]',
  '[duration (<span>|0s)]',
  '[channel <channels>|channel drop <dropped-channels>]',
].join(' ')

const CHANNELS_HELP = { completeFrom: 'integrations', isList: true } as const
const RULE_HELP = {
  description: 'rule name, as listed by netq show threshold',
  completeFrom: 'thresholds',
} as const
const OPTION_HELP = {
  scope:
    "hostname, then interface, sensor, disk, service or BGP neighbor; names or patterns: 'leaf*,swp1', role=leaf,swp1",
  '0-31622400': "seconds from now for which the rule's alerts are silenced; 0 ends that silence",
  'threshold-value': 'the rule is true beyond this value, in the unit of its event',
  'recovery-value': 'a firing alert resolves at this value (default: the threshold)',
  span: 'how long the rule must be true before its alert fires: 5m (default: 0s)',
  channels: {
    ...CHANNELS_HELP,
    description: 'comma-separated channels to notify (default: the filters)',
  },
  'dropped-channels': { ...CHANNELS_HELP, description: 'comma-separated channels to stop notifying' },
}

function toRequestOptions(args: QueryArguments): object {
  const toNumber = (name: string) => args[name] && Number(args[name])
  const toList = (name: string) => args[name] && String(args[name]).split(',')
  return {
    scope: args.scope,
    severity: SEVERITIES.find((severity) => args[severity.toLowerCase()]),
    isActive: args.is_active && args.true === true,
    suppressSeconds: toNumber('0-31622400'),
    thresholdType: ['user_set', 'vendor_set'].find((type) => args[type]),
    threshold: toNumber('threshold-value'),
    recovery: args.none ? null : toNumber('recovery-value'),
    forMs: args['0s'] ? 0 : args.span && parseDuration(String(args.span)),
    channels: toList('channels'),
    dropChannels: toList('dropped-channels'),
  }
}

const addRule: AdminCommandSpecs[string] = {
  summary: 'Add a threshold rule, which raises an alert when a value crosses a limit',
  values: {
    'event-id': {
      description: 'the value to watch, such as TCA_RX_ERRORS_UPPER; Tab lists all IDs',
      choices: THRESHOLD_EVENT_IDS,
    },
    name: 'a name for the rule (default: the event ID and a number)',
    ...OPTION_HELP,
  },
  route: addThresholdRoute,
  body: (args) => ({ eventId: args['event-id'], name: args.name, ...toRequestOptions(args) }),
}

const changeRule: AdminCommandSpecs[string] = {
  summary: 'Change, deactivate or silence a threshold rule',
  values: { 'tca-id': RULE_HELP, ...OPTION_HELP },
  route: addThresholdRoute,
  body: (args) => ({ tcaId: args['tca-id'], ...toRequestOptions(args) }),
}

const deleteRule: AdminCommandSpecs[string] = {
  summary: 'Delete a threshold rule, or undo the changes to a default rule',
  values: { 'tca-id': RULE_HELP },
  route: deleteThresholdRoute,
  body: (args) => ({ name: args['tca-id'] }),
}

/** `show threshold` is a query. */
export const thresholdCommands: AdminCommandSpecs = {
  [`add threshold [event_id] <event-id> [tca_name <name>] ${OPTIONS}`]: {
    ...addRule,
    examples: [
      "netq add threshold event_id TCA_CPU_UTILIZATION_UPPER scope 'leaf*' threshold 90 recovery 70 duration 5m",
      "netq add threshold event_id TCA_TX_UTILIZATION_UPPER scope 'spine*,swp*' severity error threshold 80 channel noc",
      'netq add threshold event_id TCA_DOM_RX_POWER_WARNING_LOWER threshold_type vendor_set',
    ],
  },
  [`set threshold <tca-id> ${OPTIONS}`]: {
    ...changeRule,
    examples: ['netq set threshold TCA_CPU_UTILIZATION_UPPER_1 suppress_until 3600'],
  },
  'del threshold <tca-id>': deleteRule,
  // NetQ's commands for threshold-crossing alerts (TCA) are declared, because help and the manual list them.
  [`add tca event_id <event-id> [tca_name <name>] ${OPTIONS}`]: {
    ...addRule,
    summary: 'Add a threshold rule, as NetQ spells `add threshold`',
  },
  [`add tca tca_id <tca-id> ${OPTIONS}`]: {
    ...changeRule,
    summary: 'Change a threshold rule, as NetQ spells `set threshold`',
  },
  'del tca tca_id <tca-id>': {
    ...deleteRule,
    summary: 'Delete a threshold rule, as NetQ spells `del threshold`',
  },
}
