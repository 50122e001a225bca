/** Turns what a release answered (test/fixtures/stored) into what the current build must answer. */

import { expect } from 'vitest'

/** Returns the current spelling of a recorded command. */
function respell(command: string): string {
  return command
    .replace('config ts show notifier', 'show channels')
    .replace(/^config ts (?!show (certificate|probes|retention|validation))/, '')
}

/** Keys that are not compared, at any depth, by the start of the command. */
const IGNORED_KEYS = {
  // Wording, and the age of the data.
  '': ['notes'],
  // These depend on the time of the query, or on a running agent or notifier.
  'show agents': ['status', 'reason', 'skew'],
  // The changelog lists `alertNotifications` as deleted.
  'show alerts': ['current', 'alertNotifications'],
  'show outages': ['durationSeconds'],
  'show audit-syslog': ['behindSeconds', 'problem'],
  'show channels': ['duties', 'behind', 'alertNotifications'],
  'config ts show retention': ['bytes', 'bytesPerDay'],
  // A rule is suppressed for at most a year.
  'show tca': ['suppressUntil'],
  // A weekly silence shows its next window. `show channels` has the stored times.
  'show silences': ['state', 'from', 'until'],
  // Each release derives this excerpt from `conditions` in its own way.
  'show events': ['folded'],
  // The changelog lists these settings as deleted.
  export: ['alert-notifications', 'alert-severity', 'flap-hold'],
  // The changelog lists this key as deleted, like `skew` and those of `moveKeys`.
  'show read-access': ['readAccessIgnoredBy'],
}

/** A server that restores a backup has not been recording outages, so it closes those that it imports. */
const IGNORED_AFTER_RESTORE = { 'show outages': ['state', 'end', 'unknown', 'recordedUntil'] }

/** Lists to which later releases add defaults, or the silence of a suppressed rule until that ends. */
const GROWING_LISTS = ['limits', 'retention', 'validation', 'validations', 'tca', 'silences']

/** What a restore leaves as it is, by docs/operations/backup-restore.md. */
const NOT_RESTORED = [
  ...['api-token', 'enrollment', 'read-access', 'site', 'sso'],
  ...['audit-syslog', 'backup-recipient', 'certificate', 'checks'],
  // The history takes a minute to notice new limits. `show limits` has the same values.
  'retention',
].map((name) => respell(`config ts show ${name}`))

/** The changelog lists these settings as deleted. */
const DELETED_COMMANDS = ['show clear-text', 'show store-access', 'show alert-severity', 'show flap-hold']

/** Returns pairs of a command and a pattern for `toMatchObject`. */
export function listExpectedAnswers({ tables, history, settings, alerts }, part: 'backup' | 'server') {
  const isRestore = part === 'backup'
  const ignored = [IGNORED_KEYS, isRestore ? IGNORED_AFTER_RESTORE : {}].flatMap(Object.entries)
  return Object.entries({ ...tables, ...history, ...settings, ...(!isRestore && alerts) })
    .map(([command, answer]) => [dateLastRuns(respell(command), answer), answer])
    .filter(([command]) => !DELETED_COMMANDS.includes(command))
    .filter(([command]) => !(isRestore && NOT_RESTORED.includes(command)))
    .map(([command, answer]) => {
      const keys = ignored.flatMap(([start, keys]) => (command.startsWith(start) ? keys : []))
      const pattern = moveKeys(omitKeys(answer, keys), isRestore)
      for (const list of GROWING_LISTS)
        if (Array.isArray(pattern[list]))
          pattern[list] = expect.arrayContaining(pattern[list].map((item) => expect.objectContaining(item)))
      if (command.startsWith('show channels')) pattern.settings.silences.push(...listRuleSilences(settings))
      return [command, pattern]
    })
}

/** A validation now shows the present, which is unknown without agents. Its last run is in the history. */
function dateLastRuns(command, answer) {
  if (command !== 'show trace summary' && command !== 'show validation') return command
  const lastRunMs = 1000 * Math.max(...answer.validation.map(({ time }) => time))
  return `show validation around ${new Date(lastRunMs + 1000).toISOString()}`
}

/** The migration turns each suppressed rule into a silence. */
function listRuleSilences(settings) {
  const rules = Object.values(settings).flatMap((answer) => answer.tca ?? [])
  return rules
    .filter(({ suppressUntil }) => suppressUntil)
    .map(({ name, suppressUntil }) => ({ rule: { rule: name }, until: Math.floor(suppressUntil) }))
}

const omitKeys = (answer, keys) =>
  JSON.parse(JSON.stringify(answer, (key, value) => (keys.includes(key) ? undefined : value)))

/** Moves the values of deleted keys to where the changelog says that they are now. */
function moveKeys({ addedValidations, auditLimit, ...answer }, isRestore) {
  if (addedValidations) answer.validations.push(...addedValidations)
  // A restore keeps the server's own audit-days.
  if (auditLimit && !isRestore) answer.limits.push(auditLimit)
  return answer
}
