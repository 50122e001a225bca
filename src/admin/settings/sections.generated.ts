// Generated from src/settings/index.ts by `npm run docs`. Do not edit.
import { limitsSection } from './limits/section.ts'
import { labelsSection } from './labels/section.ts'
import { importedLabelsSection } from './labels/section.ts'
import { intentSection } from './intent/section.ts'
import { credentialsSection } from './devices/section.ts'
import { devicesSection } from './devices/section.ts'
import { profilesSection } from './devices/section.ts'
import { notifierSection } from './notifier/section.ts'
import { channelsSection } from './notifier/section.ts'
import { filtersSection } from './notifier/section.ts'
import { suppressionsSection } from './acceptances/section.ts'
import { validationsSection } from './validations/section.ts'
import { thresholdsSection } from './thresholds/section.ts'
import { blueprintSection } from './blueprint/section.ts'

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
