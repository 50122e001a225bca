import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import {
  defineDuplicateName,
  defineInvalidSetting,
  defineTooMany,
  defineUnknownName,
  nameFacts,
} from './shared-wording.ts'

export const backupRecipientErrors = {
  ...withHttpStatus(400, {
    'bad-backup-recipient': defineInvalidSetting(
      'backup recipient',
      'Invalid public key: expected age1 and 58 more characters, as printed by age-keygen -y. Check it for typing errors',
    ),
    'private-key-given': fixedMessage(
      'That is a private key. Nothing was changed. Give its public key instead, which age-keygen -y <file> prints. The private key may now be in your shell history, so consider creating a new one.',
    ),
  }),
  ...withHttpStatus(404, {
    'no-backup-recipient': defineUnknownName('backup recipient', 'recipients', 'backup-recipient'),
  }),
  ...withHttpStatus(409, {
    'backup-recipient-taken': defineDuplicateName('Backup recipient', 'recipients', 'backup-recipient'),
    'many-backup-recipients': defineTooMany('backup recipients', 'backup-recipient'),
  }),
}

export const backupRecipientResults = {
  'backup-recipient-added': defineMessage(
    nameFacts,
    (f) =>
      `Added backup recipient ${f.name}. From its next backup on, each server encrypts its store and history backups, including earlier unencrypted ones. Keep the private key off the servers, and do not lose it: a restore needs it.`,
  ),
  'backup-recipient-deleted': defineMessage(
    nameFacts,
    (f) =>
      `Deleted backup recipient ${f.name}. Its private key still opens the existing backups. If no recipient remains, new backups are not encrypted.`,
  ),
}
