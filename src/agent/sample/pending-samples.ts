import type { Logger } from '../../base/platform/log.ts'
import {
  type DocumentKind,
  encodeSampleDocument,
  MAX_DOCUMENT_BYTES,
  type SampleData,
  type SampleDocument,
} from '../../protocol/stats/samples.ts'
import type { SampleSink } from '../pipeline-interfaces.ts'
import { ThrottledLog } from '../throttled-log.ts'

/** Holds the newest unsent sample of each kind. Samples are not spooled: the store keeps only the latest. */
export class PendingSamples implements SampleSink {
  private readonly log: ThrottledLog
  /** `at` is in performance.now() time, so that a clock step does not misdate a sample. */
  private readonly pending = new Map<DocumentKind, { readonly at: number; readonly text: string }>()

  constructor(log: Logger) {
    this.log = new ThrottledLog(log)
  }

  put<Kind extends DocumentKind>(kind: Kind, data: SampleData[Kind]): boolean {
    // The store's JSON check rejects DEL, which JSON.stringify does not escape.
    const text = encodeSampleDocument(kind, data).replaceAll('\x7f', '?')
    const fits = Buffer.byteLength(text) <= MAX_DOCUMENT_BYTES[kind]
    if (fits) this.pending.set(kind, { at: performance.now(), text })
    else this.log.warn(`the ${kind} sample exceeds the limit of ${MAX_DOCUMENT_BYTES[kind] / 1024} KiB`)
    return fits
  }

  /** Removes and returns the samples. One that is lost on the way is soon replaced by the next. */
  take(): SampleDocument[] {
    const offset = Date.now() - performance.now()
    const samples = [...this.pending].map(([kind, { at, text }]) => ({
      kind,
      time: Math.round(offset + at),
      text,
    }))
    this.pending.clear()
    return samples
  }
}
