// Generated from ../../settings/index.ts by `npm run docs`. Do not edit.

import { blueprintSection } from './blueprint/section.ts'
import { credentialsSection, devicesSection, profilesSection } from './devices/section.ts'
import { intentSection } from './intent/section.ts'
import { importedLabelsSection, labelsSection } from './labels/section.ts'
import { limitsSection } from './limits/section.ts'
import { channelsSection, filtersSection, notifierSection } from './notifier/section.ts'
import { suppressionsSection } from './suppressions/section.ts'
import { thresholdsSection } from './thresholds/section.ts'
import { validationsSection } from './validations/section.ts'

export const settingSections = [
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
  suppressionsSection,
  validationsSection,
  thresholdsSection,
  blueprintSection,
]
