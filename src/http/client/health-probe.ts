import { sendRequest } from './request.ts'

/** Returns the HTTP status of a health probe, or undefined if there is no response in time. */
export function fetchProbeStatus(
  { host, port, path }: { readonly host: string; readonly port: number; readonly path: string },
  timeoutMs: number,
): Promise<number | undefined> {
  return sendRequest({ host, port }, { path, timeouts: { totalMs: timeoutMs } }).then(
    (response) => response.resume().statusCode,
    () => undefined,
  )
}
