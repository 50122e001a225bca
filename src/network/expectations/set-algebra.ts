type SetOperation = 'union' | 'intersection' | 'difference'

/** Combines each pair of shared sets once, so that the results are shared too. */
export class SetAlgebra {
  private readonly results = new Map<
    object,
    Map<object, Partial<Record<SetOperation, ReadonlySet<unknown>>>>
  >()

  apply<T>(operation: SetOperation, a: ReadonlySet<T>, b: ReadonlySet<T>): ReadonlySet<T> {
    if (b.size === 0) return operation === 'intersection' ? b : a
    if (a === b && operation !== 'difference') return a
    const byOther = this.results.get(a) ?? this.results.set(a, new Map()).get(a)!
    const results = byOther.get(b) ?? byOther.set(b, {}).get(b)!
    if (!results[operation]) {
      const result = a[operation](b)
      results[operation] = result.size === a.size ? a : result
    }
    return results[operation] as ReadonlySet<T>
  }
}
