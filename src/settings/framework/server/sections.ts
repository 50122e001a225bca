import { settingSections } from '../../generated/sections.ts'
import { settingsSection } from './scalar-section.ts'
import type { Section } from './section.ts'

/** The sections of the configuration file. Each may refer to those before it. */
export const SECTIONS: readonly Section[] = [settingsSection, ...settingSections]
