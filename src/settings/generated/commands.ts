// Generated from ../index.ts by `npm run docs`. Do not edit.
import { enrollmentCommands } from '../enrollment/commands.ts'
import { limitCommands } from '../limits/commands.ts'
import { labelCommands } from '../labels/commands.ts'
import { intentCommands } from '../intent/commands.ts'
import { deviceCommands } from '../devices/commands.ts'
import { notifierCommands } from '../notifier/commands.ts'
import { apiTokenCommands } from '../api-tokens/commands.ts'
import { backupRecipientCommands } from '../backup-recipients/commands.ts'
import { snapshotCommands } from '../snapshots/commands.ts'
import { suppressionCommands } from '../suppressions/commands.ts'
import { validationCommands } from '../validations/commands.ts'
import { siteCommands } from '../sites/commands.ts'
import { thresholdCommands } from '../thresholds/commands.ts'
import { blueprintCommands } from '../blueprint/commands.ts'
import { customCheckCommands } from '../custom-checks/commands.ts'
import { auditSyslogCommands } from '../audit-syslog/commands.ts'
import { ssoCommands } from '../sso/commands.ts'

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
