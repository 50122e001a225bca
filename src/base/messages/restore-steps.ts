import { z } from 'zod'
import { toPrintable } from '../text/format/table.ts'
import { defineMessage, fixedMessage } from './catalog.ts'
import { optionalField, safeNameSchema } from './schemas.ts'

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

/** The plan of `netq config ts restore`, and the output about drills. These are part of `progressSteps`. */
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
