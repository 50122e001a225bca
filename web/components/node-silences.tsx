import { useState } from 'preact/hooks'
import type { AdminAction } from '../../src/console/definitions/console-api.ts'
import { formatRule } from '../../src/notifier/definitions/notifications.ts'
import type { SilenceJson } from '../../src/notifier/definitions/silence.ts'
import { useMayOperate } from '../lib/api.ts'
import { useLocation } from '../lib/router.ts'
import { formatAbsoluteTime } from '../lib/time-text.ts'
import { coversWholeNode, useSilences } from '../lib/use-silences.ts'
import { AdminActionForm } from './action-form.tsx'

const toOption = (keyword: string, value = '') => (value.trim() === '' ? [] : [keyword, value.trim()])

export function createSilenceAction(hostname = ''): AdminAction {
  return {
    title: 'Silence a host',
    description:
      'Holds back notifications about the host and the effects of its absence. What is still broken at the end is notified then.',
    fields: {
      host: {
        label: 'Host',
        value: hostname,
        hint: 'leaf01, leaf* or role=leaf',
        completeAfter: ['decommission'],
      },
      port: { label: 'Interface', hint: 'all', optional: true },
      start: { label: 'Start (UTC)', hint: 'now, or 22:00', optional: true },
      span: { label: 'Duration', value: '2h' },
      comment: { label: 'Comment', optional: true },
    },
    toWords: ({ host = '', port, start, span, comment }) => [
      ...['silence', host.trim(), ...toOption('interface', port)],
      ...[...toOption('from', start), ...toOption('for', span), ...toOption('comment', comment)],
    ],
  }
}

const createEndAction = ({ name, rule, weekly }: SilenceJson): AdminAction => ({
  title: `End ${name}`,
  description: `Removes the silence for all that it matches (${formatRule(rule)})${weekly ? ', with its later weeks' : ''}. What is still broken is notified.`,
  toWords: () => ['unsilence', name],
})

/** Lists the silences of a node, and lets an operator add or end one. */
export function NodeSilences({ hostname }: { readonly hostname: string }) {
  const mayOperate = useMayOperate()
  const { around } = useLocation()
  const [action, setAction] = useState<AdminAction>()
  const silences = useSilences().filter(
    ({ hostnames, rule }) => hostnames.includes(hostname) || rule.hostname === hostname,
  )
  if (around !== undefined || (!mayOperate && silences.length === 0)) return null
  return (
    <section class="silences" aria-label="Silences">
      {silences.map((silence) => (
        <div key={silence.name} class={`silence silence-${silence.state}`}>
          <SilenceText silence={silence} />
          {mayOperate && (
            <button type="button" onClick={() => setAction(createEndAction(silence))}>
              End silence
            </button>
          )}
        </div>
      ))}
      {action && <AdminActionForm key={action.title} action={action} onClose={() => setAction(undefined)} />}
      {mayOperate && !action && (
        <button type="button" onClick={() => setAction(createSilenceAction(hostname))}>
          Silence {hostname}
        </button>
      )}
    </section>
  )
}

function SilenceText({
  silence: { state, rule, from, until, weekly, by, comment },
}: {
  readonly silence: SilenceJson
}) {
  const label = coversWholeNode(rule) ? 'Silenced' : 'Partly silenced'
  const format = (seconds: number) => formatAbsoluteTime(1000 * seconds, 'utc')
  return (
    <p>
      <strong>
        {state === 'active' ? label : `Will be ${label.toLowerCase()} from ${format(from!)}`} until{' '}
        {format(until)}
        {weekly && ', and every week'}
      </strong>{' '}
      <span class="muted">
        ({formatRule(rule)}){by !== null && ` by ${by}`}
        {comment !== null && ':'}
      </span>{' '}
      {comment}
    </p>
  )
}
