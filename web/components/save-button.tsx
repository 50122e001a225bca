import type { ComponentChildren } from 'preact'
import { type FetchError, fetchOrThrow } from '../lib/api.ts'
import { downloadFile } from '../lib/download.ts'

interface SaveButtonProps {
  readonly url: string
  readonly fileName: string
  /** Called with undefined when an attempt begins. */
  readonly onError: (error: FetchError | undefined) => void
  readonly children: ComponentChildren
}

/**
 * Saves a response of the server as a file. A link would not do: Chromium cancels its download if that needs
 * a new connection and the certificate is self-signed, and the page learns of no failure.
 */
export function SaveButton({ url, fileName, onError, children }: SaveButtonProps) {
  const save = async () => {
    onError(undefined)
    const body = await (await fetchOrThrow(url, {})).blob()
    downloadFile(fileName, body.type, body)
  }
  return (
    <button type="button" onClick={() => save().catch(onError)}>
      {children}
    </button>
  )
}
