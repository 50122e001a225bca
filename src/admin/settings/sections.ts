import { settingsSection } from './framework/scalar-section.ts'
import type { Section } from './framework/section.ts'
import { settingSections } from './sections.generated.ts'

/** The sections of the configuration file. Each may refer to those before it. */
export const SECTIONS: readonly Section[] = [settingsSection, ...settingSections]
