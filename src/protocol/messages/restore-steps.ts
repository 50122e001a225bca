import { z } from 'zod'
import { toPrintable } from '../../base/text/format/table.ts'
import { optionalField, safeNameSchema, safeTextSchema } from '../values/schemas.ts'
import { defineMessage, fixedMessage } from './catalog.ts'
import { describeLostSecret, secretOwnerFields } from './lost-secrets.ts'
import { formatKeyAdvice } from './secrets-key-advice.ts'

/** Not limited like other texts, because the plan names every record. */
const recordNamesSchema = z.string().transform(toPrintable)

/** In the order of the plan. None starts with "Restored", by which scripts recognize success. */
const ACTION_LABELS = {
  restored: 'To restore',
  merged: 'To merge with the backup',
  adopted: 'To adopt from the backup',
  replaced: "To replace with the backup's",
  deleted: 'To delete, because the backup has none',
  kept: 'To keep',
  never: 'Never restored',
} as const

export type RestoreAction = keyof typeof ACTION_LABELS
export const RESTORE_ACTIONS = Object.keys(ACTION_LABELS) as RestoreAction[]

/** The plan of `netq config ts restore`, and the output about drills and secrets. Part of `progressSteps`. */
export const restoreSteps = {
  'restore-plan': defineMessage(
    {
      action: z.enum(RESTORE_ACTIONS),
      items: z.array(z.object({ name: safeNameSchema, detail: optionalField(recordNamesSchema) })).readonly(),
    },
    (f) =>
      `${ACTION_LABELS[f.action]}: ${f.items.map(({ name, detail }) => (detail ? `${name} (${detail})` : name)).join(', ')}.`,
  ),
  'settings-passed-over': fixedMessage(
    "To take the backup's settings in place of the kept ones, including deleted ones, add replace-settings after the file.",
  ),
  'secrets-key-missing': defineMessage(
    { owners: z.array(z.object(secretOwnerFields)).readonly() },
    (f) =>
      `Warning: this server has no key for these secrets, so you will have to enter them again: ${f.owners.map(({ kind, name }) => (kind === name ? kind : `${kind} ${name}`)).join(', ')}. To restore them, add secrets-key with your copy of the old cluster's /etc/cts/key/secrets.key.`,
  ),
  'secret-lost': defineMessage(secretOwnerFields, (f) => `Warning: ${describeLostSecret(f)}`),
  'keep-secrets-key': defineMessage({ path: safeTextSchema }, (f) => formatKeyAdvice(f.path)),
  'restore-goes-live': fixedMessage(
    'Warning: this cluster will notify the channels, poll the devices and run the probes that it takes from the backup. To practice on a spare server, add drill after the file.',
  ),
  'drill-plan': fixedMessage(
    'This is a drill: this server will not notify, poll, probe or contact anything else until you run: netq config ts del drill',
  ),
  'drill-end-plan': fixedMessage(
    "Ending the drill deletes this server's current state, baseline, alerts and the settings that a restore brings. The history, the audit log and the backups stay.",
  ),
  'drill-ended': fixedMessage('The drill has ended.'),
}
