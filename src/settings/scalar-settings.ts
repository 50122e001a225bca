import type { ScalarSetting } from './framework/scalar-setting.ts'
import { scalarSettings } from './scalar-settings.generated.ts'

export type ScalarSettingName = (typeof scalarSettings)[number]['name']

/** All scalar settings, in help order. This is apart from registry.ts, because the CLI must not load zod. */
export const SCALAR_SETTINGS: readonly ScalarSetting<string, ScalarSettingName>[] = scalarSettings
