/**
 * Keeps a result until something that it has read changes.
 *
 * Example: the outcome for 10.1.2.0/24 reads that subnet's graph, and the last hop to 10.1.2.7 reads which
 * sources arrive at its gateway. When a distant leaf dies, the outcome is computed again. No new source
 * arrives, so that value stays the same, and the last hop is kept.
 *
 * A `Memo` checks its inputs when it is asked, so an unused one costs nothing and is collected. A
 * `Subscription` is told of a change, so its owner finds the outdated results without visiting the rest.
 */

/** Advances with each change. */
let now = 0
/** What the running computation has read so far. */
let currentReads: Set<Input> | undefined
let isSubscriptionRunning = false

export interface Subscriber {
  notify(): void
}

/** Something that a result may depend on. Its owner reports each read and each change. */
export class Input {
  protected changedAt = 0
  protected subscribers: Set<Subscriber> | undefined

  markRead(): void {
    currentReads?.add(this)
  }

  markChanged(): void {
    this.changedAt = ++now
    if (this.subscribers) for (const subscriber of this.subscribers) subscriber.notify()
  }

  subscribe(subscriber: Subscriber): void {
    this.subscribers ??= new Set()
    this.subscribers.add(subscriber)
  }

  unsubscribe(subscriber: Subscriber): void {
    this.subscribers?.delete(subscriber)
  }

  hasChangedSince(time: number): boolean {
    return this.changedAt > time
  }
}

/** A moment, for a reader that has too many results to keep a `ReadSet` for each. */
export class Checkpoint {
  private readonly time = now

  isOutdatedBy(input: Input): boolean {
    return input.hasChangedSince(this.time)
  }
}

/** The inputs of one computation. */
export class ReadSet {
  private readonly inputs: readonly Input[]
  private checkedAt = now

  constructor(inputs: Iterable<Input>) {
    this.inputs = [...inputs]
  }

  /**
   * Checks the inputs in the order of their reads, because a later one may exist only for an earlier value.
   */
  isCurrent(): boolean {
    if (this.checkedAt === now) return true
    for (const input of this.inputs) if (input.hasChangedSince(this.checkedAt)) return false
    this.checkedAt = now
    return true
  }
}

function collectReads<T>(reads: Set<Input> | undefined, compute: () => T, isSubscription = false): T {
  const outerReads = currentReads
  const isOuterSubscription = isSubscriptionRunning
  currentReads = reads
  isSubscriptionRunning = isSubscription
  try {
    return compute()
  } finally {
    currentReads = outerReads
    isSubscriptionRunning = isOuterSubscription
  }
}

/** True if the innermost running computation is that of a `Subscription`. */
export const isSubscribing = (): boolean => isSubscriptionRunning

/** Runs a computation whose reads do not count for the enclosing one. */
export const ignoreReads = <T>(compute: () => T): T => collectReads(undefined, compute)

/** Like `ignoreReads`, for a caller that decides itself whether to keep the result. */
export function recordReads<T>(compute: () => T): { readonly value: T; readonly reads: ReadSet } {
  const inputs = new Set<Input>()
  const value = collectReads(inputs, compute)
  return { value, reads: new ReadSet(inputs) }
}

/** A result that is computed when it is needed. Its readers stay current if its new value is the same. */
export class Memo<T> extends Input {
  private readonly compute: (previous: T | undefined) => T
  private value: T | undefined
  private reads: ReadSet | undefined

  /** @param compute returns `previous` if that is as good as a new value */
  constructor(compute: (previous: T | undefined) => T) {
    super()
    this.compute = compute
  }

  get(): T {
    this.refresh()
    this.markRead()
    return this.value as T
  }

  override hasChangedSince(time: number): boolean {
    this.refresh()
    return super.hasChangedSince(time)
  }

  override subscribe(): never {
    throw new Error('a subscription cannot read a memo, which notices a change only when it is asked')
  }

  private refresh(): void {
    if (this.reads?.isCurrent()) return
    const { value, reads } = recordReads(() => this.compute(this.value))
    if (value !== this.value) this.changedAt = now
    this.value = value
    this.reads = reads
  }
}

/** A result that is computed once. The first change of something that it has read pushes it to a queue. */
export class Subscription<T> implements Subscriber {
  readonly value: T
  private readonly inputs: Input[]
  private readonly outdated: T[]

  constructor(compute: () => T, outdated: T[]) {
    const inputs = new Set<Input>()
    this.value = collectReads(inputs, compute, true)
    this.inputs = [...inputs]
    this.outdated = outdated
    for (const input of inputs) input.subscribe(this)
  }

  notify(): void {
    this.cancel()
    this.outdated.push(this.value)
  }

  cancel(): void {
    for (const input of this.inputs.splice(0)) input.unsubscribe(this)
  }
}
