import { useState } from 'preact/hooks'
import { formatRule } from '../../src/protocol/alerts/notifications.ts'
import type { AdminAction } from '../../src/protocol/console/console-api.ts'
import type { SilenceJson } from '../../src/protocol/notifier/silence.ts'
import { useMayOperate } from '../lib/api.ts'
import { useLocation } from '../lib/router.ts'
import { toOption } from '../lib/shell-words.ts'
import { formatAbsoluteTime, useTimeZone } from '../lib/time.ts'
import { useInitialFocus } from '../lib/use-initial-focus.ts'
import { type QuickSilence, useQuickSilence } from '../lib/use-quick-silence.ts'
import { matchesWholeNode, useSilences } from '../lib/use-silences.ts'
import { AdminActionForm } from './action-form.tsx'
import { WarningBanner } from './common.tsx'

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

interface NodeSilencesProps {
  readonly hostname: string
  /** Offers a silence in one click. Its label names no node, so the page must be about one. */
  readonly hasShortcut?: boolean
}

/** Lists the silences of a node, and lets an operator add or end one. */
export function NodeSilences({ hostname, hasShortcut = false }: NodeSilencesProps) {
  const mayOperate = useMayOperate()
  const { around } = useLocation()
  const [action, setAction] = useState<AdminAction>()
  const all = useSilences().filter(
    ({ hostnames, rule }) => hostnames.includes(hostname) || rule.hostname === hostname,
  )
  const quick = useQuickSilence(hostname, all)
  const silences = all.filter(({ name }) => name !== quick.added?.name && name !== quick.undoneName)
  if (around !== undefined || (!mayOperate && silences.length === 0)) return null
  const isSilenced =
    quick.added !== undefined ||
    silences.some(({ state, rule }) => state === 'active' && matchesWholeNode(rule))
  return (
    <section class="silences" aria-label="Silences">
      {quick.added && <QuickSilenceNotice hostname={hostname} quick={quick} />}
      {silences.map((silence) => (
        <SilenceRow
          key={silence.name}
          silence={silence}
          label={matchesWholeNode(silence.rule) ? 'Silenced' : 'Partly silenced'}
          onAction={setAction}
        />
      ))}
      <WarningBanner messages={quick.errors} level="bad" />
      {action && <AdminActionForm key={action.title} action={action} onClose={() => setAction(undefined)} />}
      {mayOperate && !action && (
        <div class="silence-buttons">
          {hasShortcut && !isSilenced && (
            <button type="button" disabled={quick.isBusy} onClick={quick.start}>
              Silence for 1 hour
            </button>
          )}
          <button type="button" onClick={() => setAction(createSilenceAction(hostname))}>
            {hasShortcut ? 'Custom silence' : `Silence ${hostname}`}
          </button>
        </div>
      )}
    </section>
  )
}

/** It takes the focus from the button that it replaces, so a screen reader announces it. */
function QuickSilenceNotice({
  hostname,
  quick,
}: {
  readonly hostname: string
  readonly quick: QuickSilence
}) {
  const text = useInitialFocus<HTMLParagraphElement>()
  const zone = useTimeZone()
  return (
    <div class="silence silence-active">
      <p ref={text} tabIndex={-1}>
        <strong>
          Silenced {hostname} until {formatAbsoluteTime(quick.added!.until, zone)}.
        </strong>{' '}
        <span class="muted">What is still broken then is notified.</span>
      </p>
      <button type="button" disabled={quick.isBusy} onClick={quick.undo}>
        Undo
      </button>
    </div>
  )
}

interface SilenceRowProps {
  readonly silence: SilenceJson
  readonly label: string
  /** Called with the action that ends the silence. */
  readonly onAction: (action: AdminAction) => void
}

export function SilenceRow({ silence, label, onAction }: SilenceRowProps) {
  const mayOperate = useMayOperate()
  return (
    <div class={`silence silence-${silence.state}`}>
      <SilenceText silence={silence} label={label} />
      {mayOperate && (
        <button type="button" onClick={() => onAction(createEndAction(silence))}>
          End silence
        </button>
      )}
    </div>
  )
}

function SilenceText({ silence, label }: Omit<SilenceRowProps, 'onAction'>) {
  const { state, rule, from, until, weekly, by, comment } = silence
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
