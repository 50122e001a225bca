// Generated from src/settings/index.ts by `npm run docs`. Do not edit.
import { readAccessErrors } from './read-access.ts'
import { probeErrors } from './probes.ts'
import { enrollmentErrors } from './enrollment.ts'
import { limitErrors } from './limits.ts'
import { labelErrors } from './labels.ts'
import { intentErrors } from './intent.ts'
import { deviceErrors } from './devices.ts'
import { notifierErrors } from './notifier.ts'
import { apiTokenErrors } from './api-tokens.ts'
import { backupRecipientErrors } from './backup-recipients.ts'
import { snapshotErrors } from './snapshots.ts'
import { acceptanceErrors } from './acceptances.ts'
import { validationErrors } from './validations.ts'
import { siteErrors } from './sites.ts'
import { thresholdErrors } from './thresholds.ts'
import { blueprintErrors } from './blueprint.ts'
import { auditSyslogErrors } from './audit-syslog.ts'
import { ssoErrors } from './sso.ts'
import { readAccessResults } from './read-access.ts'
import { probeResults } from './probes.ts'
import { enrollmentResults } from './enrollment.ts'
import { limitResults } from './limits.ts'
import { labelResults } from './labels.ts'
import { intentResults } from './intent.ts'
import { deviceResults } from './devices.ts'
import { notifierResults } from './notifier.ts'
import { apiTokenResults } from './api-tokens.ts'
import { backupRecipientResults } from './backup-recipients.ts'
import { snapshotResults } from './snapshots.ts'
import { acceptanceResults } from './acceptances.ts'
import { validationResults } from './validations.ts'
import { siteResults } from './sites.ts'
import { thresholdResults } from './thresholds.ts'
import { blueprintResults } from './blueprint.ts'
import { auditSyslogResults } from './audit-syslog.ts'
import { ssoResults } from './sso.ts'

export const settingErrors = {
  ...readAccessErrors,
  ...probeErrors,
  ...enrollmentErrors,
  ...limitErrors,
  ...labelErrors,
  ...intentErrors,
  ...deviceErrors,
  ...notifierErrors,
  ...apiTokenErrors,
  ...backupRecipientErrors,
  ...snapshotErrors,
  ...acceptanceErrors,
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
  ...limitResults,
  ...labelResults,
  ...intentResults,
  ...deviceResults,
  ...notifierResults,
  ...apiTokenResults,
  ...backupRecipientResults,
  ...snapshotResults,
  ...acceptanceResults,
  ...validationResults,
  ...siteResults,
  ...thresholdResults,
  ...blueprintResults,
  ...auditSyslogResults,
  ...ssoResults,
}
