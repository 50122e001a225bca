/** Keeps something that rarely changes between polls. Two polls may use it at the same time. */
export class CachedValue<T> {
  value: T | undefined
  private uses = 0

  /** Reads the value only if there is none. */
  async get(read: () => Promise<T>): Promise<T> {
    return this.value ?? this.refresh(read)
  }

  /** Reads the value at every `period`th call. */
  async getPeriodically(period: number, read: () => Promise<T>): Promise<T> {
    return ++this.uses >= period ? this.refresh(read) : this.get(read)
  }

  /** Keeps the former value if the read fails. */
  async refresh(read: () => Promise<T>): Promise<T> {
    const value = await read()
    this.value = value
    this.uses = 0
    return value
  }
}
