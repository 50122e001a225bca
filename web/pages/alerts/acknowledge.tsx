import { useState } from 'preact/hooks'
import { type ApiAlert, isFiring } from '../../../src/protocol/alerts/api-alerts.ts'
import { useMayOperate } from '../../lib/api.ts'
import { runAdminAction } from '../../lib/command-client.ts'
import { useLocation } from '../../lib/router.ts'
import { useLiveAlerts } from './use-alerts.tsx'

/** Resolves to the reason that the command failed, or undefined if it succeeded. */
async function runCommand(words: readonly string[]): Promise<string | undefined> {
  const sentences: string[] = []
  try {
    const request = { words, preview: false }
    const { outcome } = await runAdminAction(request, ({ sentence }) => sentences.push(sentence))
    return outcome === 'succeeded' ? undefined : sentences.join(' ') || 'The server gave no reason.'
  } catch (error) {
    return (error as Error).message
  }
}

interface AcknowledgeFormProps {
  readonly alert: ApiAlert
  /** Adds a comment field, and a button that takes the acknowledgment back. */
  readonly isDetailed?: boolean
}

/** Acknowledges a firing alert. It is hidden from read-only users, and at an earlier time. */
export function AcknowledgeForm({ alert, isDetailed = false }: AcknowledgeFormProps) {
  const mayOperate = useMayOperate()
  const { around } = useLocation()
  const { refresh } = useLiveAlerts()
  const [comment, setComment] = useState('')
  const [isBusy, setBusy] = useState(false)
  const [error, setError] = useState<string>()
  const isUndo = alert.state === 'acknowledged'
  if (!mayOperate || around !== undefined) return null
  const isOffered = isFiring(alert) && (isDetailed || !isUndo)
  const submit = async (event: SubmitEvent) => {
    event.preventDefault()
    if (isBusy) return
    setBusy(true)
    setError(undefined)
    const remark = isUndo || comment.trim() === '' ? [] : ['comment', comment.trim()]
    const reason = await runCommand([isUndo ? 'unack' : 'ack', 'alert', alert.id, ...remark])
    if (reason === undefined) setComment('')
    setError(reason)
    setBusy(false)
    refresh()
  }
  return (
    <>
      {isOffered && (
        <form autocomplete="off" class="alert-acknowledge" onSubmit={submit}>
          {isDetailed && !isUndo && (
            <input
              aria-label="Comment"
              placeholder="Comment"
              value={comment}
              onInput={(event) => setComment(event.currentTarget.value)}
            />
          )}
          {/* A disabled button would lose the keyboard focus. */}
          <button
            type="submit"
            class={isDetailed && !isUndo ? 'primary' : undefined}
            aria-disabled={isBusy}
            title={`netq ${isUndo ? 'unack' : 'ack'} alert ${alert.id}`}
          >
            {isUndo ? 'Remove acknowledgment' : 'Acknowledge'}
          </button>
        </form>
      )}
      {error !== undefined && (
        <p class="alert-error warnings bad" role="alert">
          {error}
        </p>
      )}
    </>
  )
}
