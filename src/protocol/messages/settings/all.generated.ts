// Generated from ../../../settings/index.ts by `npm run docs`. Do not edit.

import { alertSettingErrors, alertSettingResults } from './alerts.ts'
import { apiTokenErrors, apiTokenResults } from './api-tokens.ts'
import { auditSyslogErrors, auditSyslogResults } from './audit-syslog.ts'
import { backupRecipientErrors, backupRecipientResults } from './backup-recipients.ts'
import { blueprintErrors, blueprintResults } from './blueprint.ts'
import { deviceErrors, deviceResults } from './devices.ts'
import { enrollmentErrors, enrollmentResults } from './enrollment.ts'
import { intentErrors, intentResults } from './intent.ts'
import { labelErrors, labelResults } from './labels.ts'
import { limitErrors, limitResults } from './limits.ts'
import { notifierErrors, notifierResults } from './notifier.ts'
import { probeErrors, probeResults } from './probes.ts'
import { readAccessErrors, readAccessResults } from './read-access.ts'
import { siteErrors, siteResults } from './sites.ts'
import { snapshotErrors, snapshotResults } from './snapshots.ts'
import { ssoErrors, ssoResults } from './sso.ts'
import { suppressionErrors, suppressionResults } from './suppressions.ts'
import { thresholdErrors, thresholdResults } from './thresholds.ts'
import { validationErrors, validationResults } from './validations.ts'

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
