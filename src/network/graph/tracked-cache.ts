/** Collects the names of the inputs that the running computation reads. */
export class InputRecorder {
  private current: Set<string> | undefined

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

/** Keeps each result until one of the inputs that it read changes. */
export class TrackedCache<T> {
  private readonly recorder: InputRecorder
  private readonly entries = new Map<string, { readonly value: T; readonly inputs: readonly string[] }>()

  constructor(recorder: InputRecorder) {
    this.recorder = recorder
  }

  get size(): number {
    return this.entries.size
  }

  /** The result's inputs count as those of the caller. */
  get(key: string, compute: () => T): T {
    let entry = this.entries.get(key)
    if (!entry) {
      const inputs = new Set<string>()
      entry = { value: this.recorder.isolate(compute, inputs), inputs: [...inputs] }
      this.entries.set(key, entry)
    }
    for (const input of entry.inputs) this.recorder.record(input)
    return entry.value
  }

  /** Removes and returns the results that read a changed input. */
  invalidate(changed: ReadonlySet<string>): T[] {
    const removed: T[] = []
    if (changed.size > 0)
      for (const [key, { value, inputs }] of this.entries)
        if (inputs.some((input) => changed.has(input)) && this.entries.delete(key)) removed.push(value)
    return removed
  }

  clear(): void {
    this.entries.clear()
  }
}
