/** The servers answer `netq add tca` in NetQ's words. A user who has typed `threshold` gets that term. */

import type { MessagesByCode } from '../core/command.ts'

const USAGE_FORMS: readonly (readonly [command: string, form: string])[] = [
  ['netq add tca event_id', 'netq add threshold event_id'],
  ['netq add tca tca_id', 'netq set threshold'],
  ['netq del tca tca_id', 'netq del threshold'],
]

const formatDeactivation = (name: string | undefined): string =>
  `To deactivate it: netq set threshold ${name} is_active false`

/** Replaces the messages of settings/thresholds/messages.ts that say `tca`. */
export const THRESHOLD_MESSAGES: MessagesByCode = {
  'tca-saved': ({ name }) => `Saved threshold rule ${name}.`,
  'tca-deleted': ({ name }) => `Deleted threshold rule ${name}.`,
  'tca-reset': ({ name }) =>
    `Reset the default rule ${name}, which is active again. ${formatDeactivation(name)}`,
  'no-tca': ({ name }) =>
    `Unknown threshold rule ${name}. Nothing was changed. To list the rules: netq show threshold`,
  'tca-taken': ({ name }) =>
    `Threshold rule ${name} already exists. Nothing was changed. To change it: netq set threshold ${name} <options>`,
  'tca-changed': ({ name }) =>
    `Threshold rule ${name} was changed or deleted at the same time. Nothing was changed. Check it and try again: netq show threshold ${name}`,
  'default-tca': ({ name }) =>
    `${name} is a default rule and cannot be deleted. Nothing was changed. ${formatDeactivation(name)}`,
  'many-tcas': () =>
    'The limit of 100 threshold rules has been reached. Nothing was changed. To delete one: netq del threshold <name>',
}

export const namesThreshold = ([, noun = '']: readonly string[]): boolean =>
  ['threshold', 'thresholds'].includes(noun)

export function toThresholdUsage(line: string): string {
  const [command, form = ''] = USAGE_FORMS.find(([one]) => line.startsWith(one)) ?? []
  return command ? form + line.slice(command.length) : line
}
