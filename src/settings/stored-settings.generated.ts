// Generated from src/settings/index.ts by `npm run docs`. Do not edit.
import { apiTokenSetting } from './api-tokens/schema.ts'
import { backupRecipientSetting } from './backup-recipients/schema.ts'
import { snapshotSetting } from './snapshots/schema.ts'
import { acceptanceSetting } from './acceptances/schema.ts'
import { validationSetting } from './validations/schema.ts'
import { siteSetting } from './sites/schema.ts'
import { thresholdSetting } from './thresholds/schema.ts'
import { ssoSetting } from './sso/schema.ts'
import { changeSetting } from './changes/schema.ts'

export const storedSettings = [
  apiTokenSetting,
  backupRecipientSetting,
  snapshotSetting,
  acceptanceSetting,
  validationSetting,
  siteSetting,
  thresholdSetting,
  ssoSetting,
  changeSetting,
]
