/** Keeps something that rarely changes between polls. Two polls may use it at the same time. */
export class CachedValue<T> {
  /** The last value that was read, even if it has expired. */
  value: T | undefined
  private isExpired = false
  private uses = 0

  /** Reads the value only if there is none, or if it has expired. */
  async get(read: () => Promise<T>): Promise<T> {
    return this.value === undefined || this.isExpired ? this.refresh(read) : this.value
  }

  /** Also reads the value at every `period`th call. */
  async getPeriodically(period: number, read: () => Promise<T>): Promise<T> {
    if (++this.uses >= period) this.expire()
    return this.get(read)
  }

  /** Keeps the former value if the read fails. */
  async refresh(read: () => Promise<T>): Promise<T> {
    const value = await read()
    this.value = value
    this.isExpired = false
    this.uses = 0
    return value
  }

  expire(): void {
    this.isExpired = true
  }
}
