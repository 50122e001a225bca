/** Keeps what follows from an immutable object, for as long as that object lives. */
export class IdentityCache<K extends object, V> {
  private values = new WeakMap<K, V>()

  get(key: K, compute: (key: K) => V): V {
    const known = this.values.get(key)
    if (known !== undefined || this.values.has(key)) return known as V
    const value = compute(key)
    this.values.set(key, value)
    return value
  }

  /** Returns undefined unless a value is kept. */
  find(key: K): V | undefined {
    return this.values.get(key)
  }

  set(key: K, value: V): void {
    this.values.set(key, value)
  }

  delete(key: K): void {
    this.values.delete(key)
  }

  clear(): void {
    this.values = new WeakMap()
  }
}

/** @param compute must depend on nothing but its argument */
export function memoizeByIdentity<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const cache = new IdentityCache<K, V>()
  return (key) => cache.get(key, compute)
}
