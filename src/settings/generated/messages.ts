// Generated from ../index.ts by `npm run docs`. Do not edit.
import { readAccessErrors } from '../read-access/messages.ts'
import { probeErrors } from '../probes/messages.ts'
import { enrollmentErrors } from '../enrollment/messages.ts'
import { alertSettingErrors } from '../alerts/messages.ts'
import { limitErrors } from '../limits/messages.ts'
import { labelErrors } from '../labels/messages.ts'
import { intentErrors } from '../intent/messages.ts'
import { deviceErrors } from '../devices/messages.ts'
import { notifierErrors } from '../notifier/messages.ts'
import { apiTokenErrors } from '../api-tokens/messages.ts'
import { backupRecipientErrors } from '../backup-recipients/messages.ts'
import { snapshotErrors } from '../snapshots/messages.ts'
import { suppressionErrors } from '../suppressions/messages.ts'
import { validationErrors } from '../validations/messages.ts'
import { siteErrors } from '../sites/messages.ts'
import { thresholdErrors } from '../thresholds/messages.ts'
import { blueprintErrors } from '../blueprint/messages.ts'
import { auditSyslogErrors } from '../audit-syslog/messages.ts'
import { ssoErrors } from '../sso/messages.ts'
import { readAccessResults } from '../read-access/messages.ts'
import { probeResults } from '../probes/messages.ts'
import { enrollmentResults } from '../enrollment/messages.ts'
import { alertSettingResults } from '../alerts/messages.ts'
import { limitResults } from '../limits/messages.ts'
import { labelResults } from '../labels/messages.ts'
import { intentResults } from '../intent/messages.ts'
import { deviceResults } from '../devices/messages.ts'
import { notifierResults } from '../notifier/messages.ts'
import { apiTokenResults } from '../api-tokens/messages.ts'
import { backupRecipientResults } from '../backup-recipients/messages.ts'
import { snapshotResults } from '../snapshots/messages.ts'
import { suppressionResults } from '../suppressions/messages.ts'
import { validationResults } from '../validations/messages.ts'
import { siteResults } from '../sites/messages.ts'
import { thresholdResults } from '../thresholds/messages.ts'
import { blueprintResults } from '../blueprint/messages.ts'
import { auditSyslogResults } from '../audit-syslog/messages.ts'
import { ssoResults } from '../sso/messages.ts'

export const settingErrors = {
  ...readAccessErrors,
  ...probeErrors,
  ...enrollmentErrors,
  ...alertSettingErrors,
  ...limitErrors,
  ...labelErrors,
  ...intentErrors,
  ...deviceErrors,
  ...notifierErrors,
  ...apiTokenErrors,
  ...backupRecipientErrors,
  ...snapshotErrors,
  ...suppressionErrors,
  ...validationErrors,
  ...siteErrors,
  ...thresholdErrors,
  ...blueprintErrors,
  ...auditSyslogErrors,
  ...ssoErrors,
}

export const settingResults = {
  ...readAccessResults,
  ...probeResults,
  ...enrollmentResults,
  ...alertSettingResults,
  ...limitResults,
  ...labelResults,
  ...intentResults,
  ...deviceResults,
  ...notifierResults,
  ...apiTokenResults,
  ...backupRecipientResults,
  ...snapshotResults,
  ...suppressionResults,
  ...validationResults,
  ...siteResults,
  ...thresholdResults,
  ...blueprintResults,
  ...auditSyslogResults,
  ...ssoResults,
}
