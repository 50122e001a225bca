import type { TableSource } from '../../tables/core/source.ts'
import { execCommand, type SourceResult } from './exec.ts'
import { readVtySource } from './frr-vty.ts'
import { fetchFromSocket } from './unix-http.ts'

/** Reads the whole output of a source once. Never rejects. */
export function readTableSource(
  source: TableSource,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<SourceResult> {
  if (source.kind === 'vty') return readVtySource(source, timeoutMs, signal)
  if (source.kind !== 'socket') return execCommand(source, timeoutMs, signal)
  return fetchFromSocket(source, AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]))
}
