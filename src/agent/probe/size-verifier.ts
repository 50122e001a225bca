/** Tried after the MTU of the local interface, in this order. */
const COMMON_MTUS = [9216, 9000, 4000, 1500, 1450, 1400, 1280]
const TRIES_PER_SIZE = 2
const WATCH_INTERVAL_MS = 30_000
const CONFIRM_INTERVAL_MS = 2500
const FAILING_INTERVAL_MS = 10_000
/** A search sends frames that the path may count as errors, so it is rare. */
const SEARCH_INTERVAL_MS = 1_800_000
const MISSES_UNTIL_FAILING = 5

/** One large echo request. */
export interface SizeRequest {
  /** The size of the IP packet. */
  readonly bytes: number
  /** If set, the kernel splits the packet once a router has reported a smaller MTU, as for any traffic. */
  readonly mayFragment: boolean
}

/**
 * Learns the largest packet that a pair carries, and notices when such packets vanish. A path that gets
 * smaller and says so, as path MTU discovery requires, is learned again and does not fail.
 */
export class SizeVerifier {
  /** The largest packet that has been answered, in bytes. */
  mtu: number | undefined
  dueAt = 0
  private misses: number
  /** The sizes that remain to be tried, largest first. */
  private candidates: number[] = []
  private lastSearch: { readonly at: number; readonly localMtu: number } | undefined

  /** The arguments are the result from before a restart. */
  constructor(mtu?: number, isFailing = false) {
    this.mtu = mtu
    this.misses = isFailing ? MISSES_UNTIL_FAILING : 0
  }

  get isFailing(): boolean {
    return this.misses >= MISSES_UNTIL_FAILING
  }

  get isConfirming(): boolean {
    return this.misses > 0 && !this.isFailing
  }

  /** @param localMtu the largest packet that the node can send */
  planRequest(localMtu: number, now: number): SizeRequest | undefined {
    if (this.misses > 0) return { bytes: this.mtu!, mayFragment: true }
    if (this.lastSearch?.localMtu !== localMtu || now - this.lastSearch.at >= SEARCH_INTERVAL_MS) {
      this.lastSearch = { at: now, localMtu }
      this.candidates = [localMtu, ...COMMON_MTUS.filter((bytes) => bytes < localMtu)]
        .filter((bytes) => bytes > (this.mtu ?? 0))
        .flatMap((bytes) => Array<number>(TRIES_PER_SIZE).fill(bytes))
    }
    const bytes = this.candidates[0] ?? this.mtu
    if (bytes !== undefined) return { bytes, mayFragment: false }
    this.dueAt = now + WATCH_INTERVAL_MS
    return undefined
  }

  /** @param areSmallAnswered false if the pair has just lost small packets too */
  record(request: SizeRequest, isAnswered: boolean, areSmallAnswered: boolean, now: number): void {
    if (isAnswered) this.recordReply(request)
    else if (!areSmallAnswered) this.misses = this.isFailing ? this.misses : Math.min(this.misses, 1)
    else if (this.candidates.length > 0) this.candidates.shift()
    else this.misses++
    if (this.isFailing) this.dueAt = now + FAILING_INTERVAL_MS
    else if (this.misses > 0 || (!isAnswered && !areSmallAnswered)) this.dueAt = now + CONFIRM_INTERVAL_MS
    else this.dueAt = isAnswered && !request.mayFragment ? now + WATCH_INTERVAL_MS : now
  }

  private recordReply({ bytes, mayFragment }: SizeRequest): void {
    this.misses = 0
    if (!mayFragment) {
      this.mtu = bytes
      this.candidates = []
      return
    }
    // The reply may have needed fragments, so the known size is tried again, and then the smaller ones.
    const localMtu = this.lastSearch?.localMtu ?? bytes
    this.candidates = [...new Set([bytes, localMtu, ...COMMON_MTUS])]
      .filter((size) => size <= Math.min(bytes, localMtu))
      .sort((a, b) => b - a)
      .flatMap((size) => Array<number>(TRIES_PER_SIZE).fill(size))
  }
}
