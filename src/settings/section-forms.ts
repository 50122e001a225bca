import type { SectionForm } from './framework/section-form.ts'
import { SCALAR_SETTINGS } from './scalar-settings.ts'
import { settingForms } from './section-forms.generated.ts'

const scalarForm: SectionForm = {
  key: 'settings',
  group: 'general',
  title: 'Monitoring',
  describeFields: () =>
    Object.fromEntries(SCALAR_SETTINGS.flatMap(({ name, form }) => (form ? [[name, form]] : []))),
}

/** In the order of their directories in index.ts, and of their declarations. */
export const SECTION_FORMS: readonly SectionForm[] = [scalarForm, ...settingForms]
