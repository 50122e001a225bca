// Generated from src/settings/index.ts by `npm run docs`. Do not edit.
import { limitsForm } from './limits/section-form.ts'
import { labelsForm } from './labels/section-form.ts'
import { importedLabelsForm } from './labels/section-form.ts'
import { intentForm } from './intent/section-form.ts'
import { devicesForm } from './devices/section-form.ts'
import { credentialsForm } from './devices/section-form.ts'
import { profilesForm } from './devices/section-form.ts'
import { channelsForm } from './notifier/section-form.ts'
import { filtersForm } from './notifier/section-form.ts'
import { deliveryForm } from './notifier/section-form.ts'
import { suppressionsForm } from './acceptances/section-form.ts'
import { validationsForm } from './validations/section-form.ts'
import { thresholdsForm } from './thresholds/section-form.ts'
import { blueprintForm } from './blueprint/section-form.ts'

export const settingForms = [
  limitsForm,
  labelsForm,
  importedLabelsForm,
  intentForm,
  devicesForm,
  credentialsForm,
  profilesForm,
  channelsForm,
  filtersForm,
  deliveryForm,
  suppressionsForm,
  validationsForm,
  thresholdsForm,
  blueprintForm,
]
