// Generated from ../../settings/index.ts by `npm run docs`. Do not edit.

import { apiTokenCommands } from './api-tokens.ts'
import { auditSyslogCommands } from './audit-syslog.ts'
import { backupRecipientCommands } from './backup-recipients.ts'
import { blueprintCommands } from './blueprint.ts'
import { customCheckCommands } from './custom-checks.ts'
import { deviceCommands } from './devices.ts'
import { enrollmentCommands } from './enrollment.ts'
import { intentCommands } from './intent.ts'
import { labelCommands } from './labels.ts'
import { limitCommands } from './limits.ts'
import { notifierCommands } from './notifier.ts'
import { siteCommands } from './sites.ts'
import { snapshotCommands } from './snapshots.ts'
import { ssoCommands } from './sso.ts'
import { suppressionCommands } from './suppressions.ts'
import { thresholdCommands } from './thresholds.ts'
import { validationCommands } from './validations.ts'

export const settingCommands = [
  enrollmentCommands,
  limitCommands,
  labelCommands,
  intentCommands,
  deviceCommands,
  notifierCommands,
  apiTokenCommands,
  backupRecipientCommands,
  snapshotCommands,
  suppressionCommands,
  validationCommands,
  siteCommands,
  thresholdCommands,
  blueprintCommands,
  customCheckCommands,
  auditSyslogCommands,
  ssoCommands,
]
