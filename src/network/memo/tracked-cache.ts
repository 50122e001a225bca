/** Collects the names of the inputs that the running computation reads. */
export class InputRecorder {
  private current: Set<string> | undefined

  get isRecording(): boolean {
    return this.current !== undefined
  }

  readonly record = (input: string): void => {
    this.current?.add(input)
  }

  /** Runs a computation. Its inputs do not count as those of the enclosing one. */
  isolate<T>(compute: () => T, inputs?: Set<string>): T {
    const outer = this.current
    this.current = inputs
    try {
      return compute()
    } finally {
      this.current = outer
    }
  }
}

interface Entry<T> {
  readonly key: string
  readonly value: T
  /** The lists of readers that it is on. */
  readonly inputs: readonly Readers<T>[]
}

interface Readers<T> {
  readonly input: string
  readonly entries: Set<Entry<T>>
}

/** Keeps each result until one of the inputs that it read changes. */
export class TrackedCache<T> {
  private readonly recorder: InputRecorder
  private readonly entries = new Map<string, Entry<T>>()
  private readonly readers = new Map<string, Readers<T>>()

  constructor(recorder: InputRecorder) {
    this.recorder = recorder
  }

  get(key: string, compute: () => T): T {
    const known = this.entries.get(key)
    if (known) return known.value
    const read = new Set<string>()
    const value = this.recorder.isolate(compute, read)
    const inputs = [...read].map(
      (input) =>
        this.readers.get(input) ?? this.readers.set(input, { input, entries: new Set() }).get(input)!,
    )
    const entry = { key, value, inputs }
    for (const { entries } of inputs) entries.add(entry)
    this.entries.set(key, entry)
    return value
  }

  /** Removes and returns the results that read a changed input. */
  invalidate(changed: Iterable<string>): T[] {
    const removed: T[] = []
    for (const input of changed)
      for (const entry of this.readers.get(input)?.entries ?? []) {
        this.delete(entry.key)
        removed.push(entry.value)
      }
    return removed
  }

  delete(key: string): void {
    const entry = this.entries.get(key)
    this.entries.delete(key)
    for (const { input, entries } of entry?.inputs ?? [])
      if (entries.delete(entry!) && entries.size === 0) this.readers.delete(input)
  }
}
