import { useEffect, useState } from 'preact/hooks'
import type {
  AdminActionEvent,
  AdminActionRequest,
  AdminActionResult,
  AdminActionStep,
  CommandOutputChunk,
  ConsoleCommandRequest,
  ConsoleCompletion,
} from '../../src/protocol/console/console-api.ts'
import {
  consoleActionRoute,
  consoleCommandRoute,
  consoleCompletionRoute,
} from '../../src/protocol/console/routes.ts'
import { FetchError, fetchConsoleJson, fetchOrThrow } from './api.ts'

const INTERRUPTED_MESSAGE = 'The connection was interrupted. The command may or may not have completed.'

/**
 * Runs a command line (without `netq`) on the server, and resolves to its exit status. Throws FetchError.
 * @param onOutput receives the output as it arrives
 */
export async function runConsoleCommand(
  words: readonly string[],
  onOutput: (message: Exclude<CommandOutputChunk, { exit: number }>) => void,
  signal?: AbortSignal,
): Promise<number> {
  for await (const message of postAndStream<CommandOutputChunk>(
    consoleCommandRoute.path,
    { words },
    signal,
  )) {
    if ('exit' in message) return message.exit
    onOutput(message)
  }
  throw new FetchError(0, INTERRUPTED_MESSAGE)
}

/** Runs or previews an administrative action on the server, and resolves to its result. Throws FetchError. */
export async function runAdminAction(
  request: AdminActionRequest,
  onStep: (step: AdminActionStep) => void,
): Promise<AdminActionResult> {
  for await (const event of postAndStream<AdminActionEvent>(consoleActionRoute.path, request)) {
    if ('result' in event) return event.result
    onStep(event.step)
  }
  throw new FetchError(0, INTERRUPTED_MESSAGE)
}

/** Yields the JSON lines of a response until it ends or is interrupted. */
async function* postAndStream<T>(
  path: string,
  request: ConsoleCommandRequest,
  signal?: AbortSignal,
): AsyncGenerator<T> {
  const body = JSON.stringify(request)
  const response = await fetchOrThrow(path, { method: 'POST', body, ...(signal && { signal }) })
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  let partialLine = ''
  for (;;) {
    const { value, done } = await reader.read().catch(() => ({ value: undefined, done: true }))
    if (done) return
    const lines = (partialLine + value).split('\n')
    partialLine = lines.pop()!
    for (const line of lines) yield JSON.parse(line) as T
  }
}

/** Fetches completions for the last word. Returns none if the request fails. */
export async function fetchCompletions(words: readonly string[]): Promise<readonly string[]> {
  const query = new URLSearchParams(words.map((word) => ['word', word]))
  const response = fetchConsoleJson<ConsoleCompletion>(`${consoleCompletionRoute.path}?${query}`)
  return response.then(({ candidates }) => candidates).catch(() => [])
}

/** Returns the completions that may follow the words, or undefined while they are loading. */
export function useCompletions(words: readonly string[] | undefined): readonly string[] | undefined {
  const [names, setNames] = useState<readonly string[]>()
  const prefix = words?.join(' ')
  useEffect(() => {
    if (prefix !== undefined) fetchCompletions([...prefix.split(' '), '']).then(setNames)
  }, [prefix])
  return names
}
