import { z } from 'zod'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { numberFactSchema, safeNameSchema, safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import { nameFacts, serverFacts } from './shared-wording.ts'

export const notifierErrors = {
  ...withHttpStatus(400, {
    'no-severity': defineMessage(
      { severity: safeTextSchema, known: textListSchema },
      (f) => `Unknown severity ${f.severity}. Valid severities: ${f.known.join(', ')}`,
    ),
    'no-type': defineMessage(
      { type: safeTextSchema, known: textListSchema },
      (f) => `Unknown event type ${f.type}. Valid types: ${f.known.join(', ')}`,
    ),
    'rule-never-matches': defineMessage(
      { problem: safeTextSchema },
      (f) => `Nothing was changed: ${f.problem}`,
    ),
  }),
  ...withHttpStatus(404, {
    'no-integration': defineMessage(
      { name: safeTextSchema, known: textListSchema },
      (f) => `Unknown channel ${f.name}. Nothing was sent. Configured channels: ${f.known.join(', ')}`,
    ),
    'no-filter': defineMessage(
      { name: safeTextSchema, known: textListSchema },
      (f) => `Unknown filter ${f.name}. Nothing was changed. Configured filters: ${f.known.join(', ')}`,
    ),
    'nothing-called': defineMessage(
      { what: safeTextSchema, name: safeTextSchema, known: textListSchema },
      (f) =>
        `Unknown ${f.what} ${f.name}. Nothing was changed. ${f.known.length === 0 ? `No ${f.what} is configured` : `Configured: ${f.known.join(', ')}`}`,
    ),
    'no-log-level': fixedMessage('No log level is set. Nothing was changed'),
    'no-console-url': fixedMessage('No console URL is set. Nothing was changed'),
    'no-syslog-server': fixedMessage('No syslog server is set. Nothing was changed'),
  }),
  ...withHttpStatus(409, {
    'of-another-type': defineMessage(
      { name: safeTextSchema, type: safeTextSchema },
      (f) =>
        `A channel named ${f.name} already exists with type ${f.type}. Nothing was changed. Choose another name`,
    ),
    'in-use': defineMessage(
      { name: safeTextSchema, filters: textListSchema },
      (f) =>
        `${f.name} is still used by ${f.filters.length === 1 ? 'filter' : 'filters'} ${f.filters.join(', ')}. Nothing was changed. Change or delete ${f.filters.length === 1 ? 'it' : 'them'} first, for example: netq del filter ${f.filters[0]}`,
    ),
    'test-not-taken': defineMessage(
      { name: safeTextSchema, problem: safeTextSchema },
      (f) => `The test notification to ${f.name} failed: ${f.problem}`,
    ),
  }),
}

/** The fact keeps its released value, which scripts may match. */
const toNoun = (what: string): string => (what === 'integration' ? 'channel' : what)

export const notifierResults = {
  'item-added': defineMessage(
    { what: safeNameSchema, name: safeTextSchema },
    (f) => `Added ${toNoun(f.what)} ${f.name}.`,
  ),
  'item-changed': defineMessage(
    { what: safeNameSchema, name: safeTextSchema },
    (f) => `Updated ${toNoun(f.what)} ${f.name}.`,
  ),
  'item-deleted': defineMessage(
    { what: safeNameSchema, name: safeTextSchema },
    (f) => `Deleted ${f.what} ${f.name}.`,
  ),
  'rule-matches': defineMessage(
    { what: safeNameSchema, count: numberFactSchema, examples: textListSchema },
    (f) =>
      `It now matches ${pluralize(f.count, f.what)}: ${f.examples.join(', ')}${f.count > f.examples.length ? ', ...' : '.'}`,
  ),
  'rule-doubtful': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'log-level-set': defineMessage(
    { level: safeTextSchema },
    (f) => `Set the notifier log level to ${f.level}.`,
  ),
  'log-level-deleted': fixedMessage('Reset the notifier log level to the default, info.'),
  'console-url-set': defineMessage(
    serverFacts,
    (f) => `Notifications now link to the console at ${f.server}.`,
  ),
  'console-url-deleted': fixedMessage('Notifications now link to the console of the server that sends them.'),
  'syslog-set': defineMessage(serverFacts, (f) => `Syslog notifications are now also sent to ${f.server}.`),
  'syslog-deleted': fixedMessage('Removed the remote syslog server.'),
  'used-by-all': defineMessage(
    { servers: numberFactSchema },
    (f) => `The change applies to all ${f.servers} servers.`,
  ),
  'test-taken': defineMessage(nameFacts, (f) => `${f.name} accepted the test notification`),
  'proxy-ignored': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'notifier-runs': defineMessage(
    { pid: numberFactSchema },
    (f) => `netq-notifier is running (pid ${f.pid}).`,
  ),
  'notifier-ran-already': defineMessage(
    { pid: numberFactSchema },
    (f) => `netq-notifier is already running (pid ${f.pid}).`,
  ),
  'notifier-stopped': fixedMessage('netq-notifier is not running.'),
  'notifier-told': defineMessage(
    { do: z.enum(['start', 'stop', 'restart']) },
    (f) =>
      `${{ start: 'Starting', stop: 'Stopping', restart: 'Restarting' }[f.do]} netq-notifier... Success!`,
  ),
}
