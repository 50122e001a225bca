import { useEffect, useState } from 'preact/hooks'
import type { ConsoleCommand, ConsoleCompletion, ConsoleOutput } from '../../src/model/protocol/console.ts'
import { FetchError, fetchConsoleJson, fetchOrThrow } from './api.ts'

const INTERRUPTED_MESSAGE = 'The connection was interrupted. The command may or may not have completed.'

/**
 * Carries out what is typed after `netq`. Resolves to its exit status. Throws a Refusal.
 * @param take is given what the command says, as it comes
 */
export async function runConsoleCommand(
  words: readonly string[],
  take: (said: Exclude<ConsoleOutput, { exit: number }>) => void,
  signal?: AbortSignal,
): Promise<number> {
  const body = JSON.stringify({ words } satisfies ConsoleCommand)
  const response = await fetchOrThrow('/console/command', { method: 'POST', body, ...(signal && { signal }) })
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  for (;;) {
    const { value, done } = await reader.read().catch(() => ({ value: undefined, done: true }))
    if (done) throw new FetchError(0, INTERRUPTED_MESSAGE)
    const lines = (rest + value).split('\n')
    rest = lines.pop()!
    for (const line of lines) {
      const said = JSON.parse(line) as ConsoleOutput
      if ('exit' in said) return said.exit
      take(said)
    }
  }
}

/** What the last of the words may become; nothing where nobody answers. */
export async function fetchCompletions(words: readonly string[]): Promise<readonly string[]> {
  const query = new URLSearchParams(words.map((word) => ['word', word]))
  const answer = fetchConsoleJson<ConsoleCompletion>(`/console/completion?${query}`)
  return answer.then(({ candidates }) => candidates).catch(() => [])
}

/** The names that may follow these words; undefined: they are not known yet. */
export function useCompletions(words: readonly string[] | undefined): readonly string[] | undefined {
  const [names, setNames] = useState<readonly string[]>()
  const asked = words?.join(' ')
  useEffect(() => {
    if (asked !== undefined) fetchCompletions([...asked.split(' '), '']).then(setNames)
  }, [asked])
  return names
}
