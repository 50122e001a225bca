import { get } from 'node:http'

/** Returns the HTTP status of a health probe, or undefined if there is no response in time. */
export function fetchProbeStatus(
  target: { readonly host: string; readonly port: number; readonly path: string },
  timeoutMs: number,
): Promise<number | undefined> {
  return new Promise((resolve) => {
    const options = { ...target, agent: false, signal: AbortSignal.timeout(timeoutMs) }
    get(options, (response) => resolve(response.resume().statusCode)).on('error', () => resolve(undefined))
  })
}
