// Generated from src/settings/index.ts by `npm run docs`. Do not edit.
import { registerEnrollmentRoutes } from './enrollment/handlers.ts'
import { registerLimitRoutes } from './limits/handlers.ts'
import { registerLabelRoutes } from './labels/handlers.ts'
import { registerIntentRoutes } from './intent/handlers.ts'
import { registerDeviceRoutes } from './devices/handlers.ts'
import { registerSuppressionRoutes } from './acceptances/handlers.ts'
import { registerSiteRoutes } from './sites/handlers.ts'
import { registerThresholdRoutes } from './thresholds/handlers.ts'
import { registerBlueprintRoutes } from './blueprint/handlers.ts'
import { registerAuditSyslogRoutes } from './audit-syslog/handlers.ts'
import { registerSsoSettingRoutes } from './sso/handlers.ts'
import { readAccessHooks } from './read-access/section.ts'
import { enrollmentHooks } from './enrollment/section.ts'

export const settingHandlers = [
  registerEnrollmentRoutes,
  registerLimitRoutes,
  registerLabelRoutes,
  registerIntentRoutes,
  registerDeviceRoutes,
  registerSuppressionRoutes,
  registerSiteRoutes,
  registerThresholdRoutes,
  registerBlueprintRoutes,
  registerAuditSyslogRoutes,
  registerSsoSettingRoutes,
]

export const scalarSettingHooks = [
  readAccessHooks,
  enrollmentHooks,
]
