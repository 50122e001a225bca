import { useEffect, useState } from 'preact/hooks'
import { runConsoleCommand } from '../../lib/command-client.ts'

async function fetchFindingCodes(signal: AbortSignal): Promise<readonly string[]> {
  let text = ''
  await runConsoleCommand(
    ['config', 'ts', 'show', 'security', 'json'],
    (chunk) => {
      if ('out' in chunk) text += chunk.out
    },
    signal,
  )
  const { findings } = JSON.parse(text) as { readonly findings: readonly { readonly code: string }[] }
  return findings.map(({ code }) => code)
}

/** Returns the codes of the findings of `show security`: undefined at first, and none if it has failed. */
export function useSecurityFindings(revision: number): readonly string[] | undefined {
  const [codes, setCodes] = useState<readonly string[]>()
  useEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    void fetchFindingCodes(signal)
      .catch(() => [])
      .then((found) => {
        if (!signal.aborted) setCodes(found)
      })
    return () => controller.abort()
  }, [revision])
  return codes
}
