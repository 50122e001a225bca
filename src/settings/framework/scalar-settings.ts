import { alertNotificationsSetting, alertSeveritySetting, flapHoldSetting } from '../alerts/schema.ts'
import { clearTextSetting } from '../clear-text/schema.ts'
import { enrollmentSetting } from '../enrollment/schema.ts'
import { flowLearningSetting } from '../flow-learning/schema.ts'
import { passiveLossSetting } from '../passive-loss/schema.ts'
import { probesSetting } from '../probes/schema.ts'
import { readAccessSetting } from '../read-access/schema.ts'
import { storeAccessSetting } from '../store-access/schema.ts'
import type { ScalarSetting } from './scalar-setting.ts'

const settings = [
  clearTextSetting,
  readAccessSetting,
  storeAccessSetting,
  probesSetting,
  flowLearningSetting,
  passiveLossSetting,
  enrollmentSetting,
  alertNotificationsSetting,
  alertSeveritySetting,
  flapHoldSetting,
]

export type ScalarSettingName = (typeof settings)[number]['name']

/** All scalar settings, in help order. */
export const SCALAR_SETTINGS: readonly ScalarSetting<string, ScalarSettingName>[] = settings
