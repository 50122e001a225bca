// Generated from ./index.ts by `npm run docs`. Do not edit.

import { blueprintForm } from './blueprint/section-form.ts'
import { credentialsForm, devicesForm, profilesForm } from './devices/section-form.ts'
import { intentForm } from './intent/section-form.ts'
import { importedLabelsForm, labelsForm } from './labels/section-form.ts'
import { limitsForm } from './limits/section-form.ts'
import { channelsForm, deliveryForm, filtersForm } from './notifier/section-form.ts'
import { suppressionsForm } from './suppressions/section-form.ts'
import { thresholdsForm } from './thresholds/section-form.ts'
import { validationsForm } from './validations/section-form.ts'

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
