import { CHECK_CHOICES } from '../framework/check-choices.ts'
import { joinSentence, type SectionForm } from '../framework/section-form.ts'

type Suppression = Partial<Record<'check' | 'include' | 'hostname' | 'about' | 'until', string>>

export const suppressionsForm: SectionForm<Suppression> = {
  key: 'suppressions',
  group: 'checks',
  title: 'Suppressions',
  describeFields: () => ({
    check: { label: 'Check', choices: CHECK_CHOICES },
    hostname: { label: 'Nodes', help: 'A hostname, a glob or a label. Empty means all.', example: 'leaf*' },
    about: {
      label: 'Failures about',
      help: 'A glob or /regex/ for the interface, peer or reason. Empty means all.',
      example: 'swp3*',
    },
    until: {
      label: 'Until',
      help: 'A date and time. Empty means the present failures, until they clear.',
      example: '2030-11-23T15:00:00Z',
    },
    include: { label: 'Only these tests', help: 'Test numbers.', example: '0,2-4', isRare: true },
  }),
  describeRow: ({ check, include, hostname, about, until }) =>
    joinSentence(
      `The ${check} check ignores failures`,
      include && `of tests ${include}`,
      about && `about ${about}`,
      `on ${hostname ?? 'any node'}`,
      `until ${until ?? 'the present ones clear'}`,
    ),
}
