import type { State } from './elements.ts'

/** An array for the states of routers, and a map for the few hosts that one graph visits. */
export class StateMap<T> {
  dense: (T | undefined)[] = []
  private sparse: Map<State, T> | undefined
  private readonly slots: readonly State[] | undefined

  /** @param slots undefined to do without the array */
  constructor(slots: readonly State[] | undefined) {
    this.slots = slots
  }

  get(state: State): T | undefined {
    return this.slots && state.slot >= 0 ? this.dense[state.slot] : this.sparse?.get(state)
  }

  set(state: State, value: T | undefined): void {
    if (this.slots && state.slot >= this.dense.length)
      this.dense = this.dense.concat(new Array(this.slots.length - this.dense.length).fill(undefined))
    if (this.slots && state.slot >= 0) this.dense[state.slot] = value
    else if (value === undefined) this.sparse?.delete(state)
    else this.sparse = (this.sparse ?? new Map()).set(state, value)
  }

  listUnindexed(): State[] {
    return [...(this.sparse?.keys() ?? [])]
  }

  copy({ dense, sparse }: StateMap<T>): void {
    this.dense = dense.slice()
    this.sparse = sparse && new Map(sparse)
  }

  clear(): void {
    this.dense.fill(undefined)
    this.sparse = undefined
  }
}
