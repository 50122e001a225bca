// Generated from src/settings/index.ts by `npm run docs`. Do not edit.
import { enrollmentCommands } from './enrollment.ts'
import { limitCommands } from './limits.ts'
import { labelCommands } from './labels.ts'
import { intentCommands } from './intent.ts'
import { deviceCommands } from './devices.ts'
import { notifierCommands } from './notifier.ts'
import { apiTokenCommands } from './api-tokens.ts'
import { backupRecipientCommands } from './backup-recipients.ts'
import { snapshotCommands } from './snapshots.ts'
import { suppressionCommands } from './acceptances.ts'
import { validationCommands } from './validations.ts'
import { siteCommands } from './sites.ts'
import { thresholdCommands } from './thresholds.ts'
import { blueprintCommands } from './blueprint.ts'
import { customCheckCommands } from './custom-checks.ts'
import { auditSyslogCommands } from './audit-syslog.ts'
import { ssoCommands } from './sso.ts'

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
