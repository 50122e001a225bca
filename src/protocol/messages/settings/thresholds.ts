import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { numberFactSchema, safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import { nameFacts } from './shared-wording.ts'

export const thresholdErrors = {
  ...withHttpStatus(400, {
    'bad-tca': defineMessage({ problem: safeTextSchema }, (f) => `${f.problem}. Nothing was changed.`),
    'no-tca-event': defineMessage(
      { eventId: safeTextSchema, similar: textListSchema },
      (f) => `Unknown event ID ${f.eventId}. Nothing was changed. Valid IDs include: ${f.similar.join(', ')}`,
    ),
    'unsupported-tca-event': defineMessage(
      { eventId: safeTextSchema, reason: safeTextSchema },
      (f) => `${f.eventId} is not supported: ${f.reason}. Nothing was changed.`,
    ),
    'no-tca-channel': defineMessage(
      { name: safeTextSchema, known: textListSchema },
      (f) =>
        `Unknown channel ${f.name}. Nothing was changed. ${f.known.length > 0 ? `Valid channels: ${f.known.join(', ')}` : 'To add one: netq add channel'}`,
    ),
  }),
  ...withHttpStatus(404, {
    'no-tca': defineMessage(
      { name: safeTextSchema },
      (f) => `Unknown threshold rule ${f.name}. Nothing was changed. To list the rules: netq show threshold`,
    ),
  }),
  ...withHttpStatus(409, {
    'tca-taken': defineMessage(
      { name: safeTextSchema },
      (f) =>
        `Threshold rule ${f.name} already exists. Nothing was changed. To change it: netq set threshold ${f.name} <options>`,
    ),
    'tca-changed': defineMessage(
      { name: safeTextSchema },
      (f) =>
        `Threshold rule ${f.name} was changed or deleted at the same time. Nothing was changed. Check it and try again: netq show threshold ${f.name}`,
    ),
    'default-tca': defineMessage(
      { name: safeTextSchema },
      (f) =>
        `${f.name} is a default rule and cannot be deleted. Nothing was changed. To deactivate it: netq set threshold ${f.name} is_active false`,
    ),
    'many-tcas': fixedMessage(
      'The limit of 100 threshold rules has been reached. Nothing was changed. To delete one: netq del threshold <name>',
    ),
  }),
}

export const thresholdResults = {
  'tca-saved': defineMessage(nameFacts, (f) => `Saved threshold rule ${f.name}.`),
  'tca-routing': defineMessage(
    { name: safeTextSchema, channels: textListSchema, severity: safeTextSchema },
    (f) =>
      `${f.channels.length > 0 ? `${f.name} notifies ${f.channels.join(', ')}` : `${f.name} has no channel, so the notifier's filters route its alerts`}, with severity ${f.severity}.`,
  ),
  'tca-unreached': defineMessage(
    { name: safeTextSchema, channels: textListSchema },
    (f) =>
      `The severity of ${f.name} is too low for ${f.channels.join(', ')}. To notify such a channel, raise the rule's severity, or name the channel in the rule.`,
  ),
  'tca-matches': defineMessage(
    { count: numberFactSchema, noun: safeTextSchema, examples: textListSchema },
    (f) =>
      `It now matches ${pluralize(f.count, f.noun)}: ${f.examples.join(', ')}${f.count > f.examples.length ? ' and others' : ''}.`,
  ),
  'tca-warning': defineMessage({ warning: safeTextSchema }, (f) => f.warning),
  'tca-inactive': defineMessage(nameFacts, (f) => `${f.name} is not active and raises no alerts.`),
  'tca-reset': defineMessage(
    nameFacts,
    (f) =>
      `Reset the default rule ${f.name}, which is active again. To deactivate it: netq set threshold ${f.name} is_active false`,
  ),
  'tca-deleted': defineMessage(nameFacts, (f) => `Deleted threshold rule ${f.name}.`),
}
