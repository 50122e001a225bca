/**
 * Why data is not on disk.
 * - `behind`: Redis does not have it yet, which says nothing about the disk.
 * - `rewriting`: Redis is writing new files after a full sync.
 * - `stalled`: Redis has not written it in time.
 * - `failed`: the files could not be read, or their record could not be written.
 * - `lost`: the files lack what Redis wrote, so only a rewrite from memory helps.
 */
export type FlushFailureKind = 'behind' | 'rewriting' | 'stalled' | 'failed' | 'lost'

export class AofFlushError extends Error {
  readonly kind: FlushFailureKind

  constructor(kind: FlushFailureKind, message: string) {
    super(message)
    this.kind = kind
  }
}
