// Generated from ../index.ts by `npm run docs`. Do not edit.
import { registerEnrollmentRoutes } from '../enrollment/server/handlers.ts'
import { registerLimitRoutes } from '../limits/server/handlers.ts'
import { registerLabelRoutes } from '../labels/server/handlers.ts'
import { registerIntentRoutes } from '../intent/server/handlers.ts'
import { registerDeviceRoutes } from '../devices/server/handlers.ts'
import { registerSiteRoutes } from '../sites/server/handlers.ts'
import { registerThresholdRoutes } from '../thresholds/server/handlers.ts'
import { registerBlueprintRoutes } from '../blueprint/server/handlers.ts'
import { registerAuditSyslogRoutes } from '../audit-syslog/server/handlers.ts'
import { registerSsoSettingRoutes } from '../sso/server/handlers.ts'
import { readAccessHooks } from '../read-access/section.ts'
import { enrollmentHooks } from '../enrollment/section.ts'

export const settingHandlers = [
  registerEnrollmentRoutes,
  registerLimitRoutes,
  registerLabelRoutes,
  registerIntentRoutes,
  registerDeviceRoutes,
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
