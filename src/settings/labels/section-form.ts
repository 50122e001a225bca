import type { Labels } from '../../base/text/net/labels.ts'
import type { SectionForm } from '../framework/section-form.ts'

export const labelsForm: SectionForm<Labels> = {
  key: 'labels',
  group: 'inventory',
  title: 'Labels',
  noun: 'labels',
  name: { label: 'Hostname', example: 'leaf01' },
  describeFields: () => ({
    '': {
      label: 'Labels',
      help: 'Each is key=value. Separate them with spaces.',
      example: 'role=leaf site=ams',
    },
  }),
  describeRow: (labels) =>
    Object.entries(labels)
      .map(([key, value]) => `${key}: ${value}`)
      .join(', '),
}

export const importedLabelsForm: SectionForm<Labels> = {
  ...labelsForm,
  key: 'imported-labels',
  title: 'Imported labels',
  noun: 'imported labels',
}
