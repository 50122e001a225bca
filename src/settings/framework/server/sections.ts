import { blueprintSection } from '../../blueprint/section.ts'
import { credentialsSection, devicesSection } from '../../devices/section.ts'
import { profilesSection } from '../../devices/server/profile-section.ts'
import { intentSection } from '../../intent/section.ts'
import { importedLabelsSection, labelsSection } from '../../labels/section.ts'
import { limitsSection } from '../../limits/section.ts'
import { channelsSection, filtersSection, notifierSection } from '../../notifier/section.ts'
import { suppressionsSection } from '../../suppressions/section.ts'
import { thresholdsSection } from '../../thresholds/section.ts'
import { validationsSection } from '../../validations/section.ts'
import { settingsSection } from './scalar-section.ts'
import type { Section } from './section.ts'

/** The sections of the configuration file. Each may refer to those before it. */
export const SECTIONS: readonly Section[] = [
  settingsSection,
  limitsSection,
  labelsSection,
  importedLabelsSection,
  intentSection,
  credentialsSection,
  devicesSection,
  profilesSection,
  notifierSection,
  channelsSection,
  filtersSection,
  thresholdsSection,
  suppressionsSection,
  validationsSection,
  blueprintSection,
]
