import { useEffect, useState } from 'preact/hooks'
import type { AdminActionStep } from '../../src/protocol/console/console-api.ts'
import type { SilenceJson } from '../../src/protocol/notifier/silence.ts'
import { runAdminAction } from './command-client.ts'

interface AddedSilence {
  readonly name: string
  /** In epoch milliseconds. */
  readonly until: number
}

export interface QuickSilence {
  /** The silence that `start` added, until it is undone or has ended otherwise. */
  readonly added: AddedSilence | undefined
  /** An undone silence that the poll still lists. */
  readonly undoneName: string | undefined
  readonly isBusy: boolean
  readonly errors: readonly string[]
  start(): void
  undo(): void
}

/**
 * Silences a node for an hour, and undoes that, without a form.
 * @param listed the node's silences, which lag by a poll
 */
export function useQuickSilence(hostname: string, listed: readonly SilenceJson[]): QuickSilence {
  const [last, setLast] = useState<AddedSilence & { readonly isUndone?: true }>()
  const [isBusy, setBusy] = useState(false)
  const [errors, setErrors] = useState<readonly string[]>([])
  const isListed = listed.some(({ name }) => name === last?.name)
  // Forgets the silence when it leaves the list.
  useEffect(() => (isListed ? () => setLast(undefined) : undefined), [isListed])
  /** Resolves to the steps of a command that succeeded. */
  const run = async (words: readonly string[]) => {
    const steps: AdminActionStep[] = []
    setBusy(true)
    setErrors([])
    const { outcome } = await runAdminAction({ words, preview: false }, (step) => steps.push(step)).catch(
      ({ message }: Error) => {
        steps.push({ code: 'unanswered', facts: {}, sentence: message })
        return { outcome: 'unknown' }
      },
    )
    setBusy(false)
    if (outcome === 'succeeded') return steps
    setErrors(steps.map(({ sentence }) => sentence))
    return undefined
  }
  return {
    added: last?.isUndone ? undefined : last,
    undoneName: last?.isUndone && last.name,
    isBusy,
    errors,
    async start() {
      const steps = await run(['silence', hostname, 'for', '1h'])
      const facts = steps?.find(({ code }) => code === 'silence-started')?.facts
      if (facts) setLast({ name: String(facts.name), until: Date.parse(String(facts.until)) })
    },
    async undo() {
      if (last && (await run(['unsilence', last.name])))
        setLast(isListed ? { ...last, isUndone: true } : undefined)
    },
  }
}
