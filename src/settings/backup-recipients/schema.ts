import { z } from 'zod'
import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { containsPrivateKey, isAgeRecipient } from '../../base/text/parse/age-keys.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { SETTING_NAME_PATTERN } from '../../protocol/values/schemas.ts'
import {
  type NamedSettingDefinition,
  type NamedSettingRecord,
  namedRecordSchema,
} from '../framework/named-setting.ts'
import { backupRecipientRoutes } from '../record-routes.ts'

/** A public key to which the servers encrypt their backups. Without any, backups are not encrypted. */
interface BackupRecipient extends NamedSettingRecord {
  readonly recipient: string
}

export const backupRecipientSetting: NamedSettingDefinition<BackupRecipient> = {
  noun: 'backup-recipient',
  key: 'recipients',
  // Existing backups would be encrypted to keys that this cluster's operator may not hold.
  restore: 'never',
  schema: namedRecordSchema.extend({ recipient: z.string().refine(isAgeRecipient) }),
  maxRecords: 100,
  routes: backupRecipientRoutes,
  codes: {
    taken: 'backup-recipient-taken',
    full: 'many-backup-recipients',
    unknown: 'no-backup-recipient',
    deleted: 'backup-recipient-deleted',
  },
  parseRequest(base, { recipient }: { recipient?: unknown }) {
    if (containsPrivateKey(`${base.name} ${JSON.stringify(recipient)}`))
      throw new ApiError(apiErrors.create('private-key-given'))
    if (!SETTING_NAME_PATTERN.test(base.name)) {
      const problem = 'The name must be 1 to 64 letters, digits, dots, dashes or underscores'
      throw new ApiError(apiErrors.create('bad-backup-recipient', { problem }))
    }
    if (typeof recipient !== 'string' || !isAgeRecipient(recipient))
      throw new ApiError(apiErrors.create('bad-backup-recipient', {}))
    return { ...base, recipient }
  },
  describeAdded: ({ name }) => commandResults.create('backup-recipient-added', { name }),
  compare: (a, b) => naturalCompare(a.name, b.name),
  toJson: ({ name, recipient, created, by }) => ({ name, recipient, created: created / 1000, by }),
  columns: [
    { header: 'Name', cell: ({ name }) => name },
    { header: 'Public Key', cell: ({ recipient }) => recipient },
    { header: 'Added', cell: ({ created }, now) => `${formatAge(now - created)} ago` },
    { header: 'By', cell: ({ by }) => by },
  ],
  emptyText:
    'Backups are not encrypted. To encrypt them, run: netq add backup-recipient <name> key <public-key>',
}
