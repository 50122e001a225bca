// Generated from ./index.ts by `npm run docs`. Do not edit.

import { alertNotificationsSetting, alertSeveritySetting, flapHoldSetting } from './alerts/schema.ts'
import { enrollmentSetting } from './enrollment/schema.ts'
import { flowLearningSetting } from './flow-learning/schema.ts'
import { passiveLossSetting } from './passive-loss/schema.ts'
import { probesSetting } from './probes/schema.ts'
import { readAccessSetting } from './read-access/schema.ts'

export const scalarSettings = [
  readAccessSetting,
  probesSetting,
  flowLearningSetting,
  passiveLossSetting,
  enrollmentSetting,
  alertNotificationsSetting,
  alertSeveritySetting,
  flapHoldSetting,
]
