import type { SectionForm } from '../framework/section-form.ts'

export const blueprintForm: SectionForm<string> = {
  key: 'blueprint',
  group: 'checks',
  title: 'Blueprint',
  name: { label: 'One end', help: 'A node and its port.', example: 'leaf01:swp51' },
  describeFields: () => ({
    '': {
      label: 'Other end',
      help: 'Options such as match_type=portdescr may follow it.',
      example: 'spine01:swp1',
    },
  }),
  describeRow: (peer) => `Cabled to ${peer}.`,
}
