import { useState } from 'preact/hooks'
import { type ApiAlert, isFiring } from '../../../src/protocol/alerts/api-alerts.ts'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { useMayOperate } from '../../lib/api.ts'
import { useLocation } from '../../lib/router.ts'
import { toOption } from '../../lib/shell-words.ts'
import { useLiveAlerts } from './use-alerts.tsx'

const buildAcceptAction = (id: string): AdminAction => ({
  title: `Accept alert ${id}`,
  description:
    'For an intended state. The alert closes, and its failures no longer fail the checks. Without a duration, what was lost is no longer expected. You can undo this on the Alerts page.',
  fields: {
    span: { label: 'Duration', hint: 'no end, or 2h', optional: true },
    reason: { label: 'Reason', hint: 'optional', optional: true },
  },
  toWords: ({ span, reason }) => [
    'accept',
    'alert',
    id,
    ...toOption('for', span),
    ...toOption('comment', reason),
  ],
})

/** Closes a firing alert after a confirmation, which stays open to show what was accepted. */
export function AcceptButton({ alert }: { readonly alert: ApiAlert }) {
  const mayOperate = useMayOperate()
  const { around } = useLocation()
  const { refresh } = useLiveAlerts()
  const [isConfirming, setConfirming] = useState(false)
  if (!mayOperate || around !== undefined) return null
  if (isConfirming)
    return (
      <AdminActionForm
        action={buildAcceptAction(alert.id)}
        onDone={refresh}
        onClose={() => setConfirming(false)}
      />
    )
  if (!isFiring(alert)) return null
  return (
    <button type="button" title={`netq accept alert ${alert.id}`} onClick={() => setConfirming(true)}>
      Accept and close
    </button>
  )
}
