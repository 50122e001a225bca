import { setImmediate } from 'node:timers/promises'

const SLICE_MS = 10

/** Calls `visit` for each item, with pauses: a large network takes long enough to delay the control loop. */
export async function forEachInSlices<T>(items: Iterable<T>, visit: (item: T) => unknown): Promise<void> {
  let sliceEnd = performance.now() + SLICE_MS
  for (const item of items) {
    const result = visit(item)
    if (result instanceof Promise) await result
    if (performance.now() < sliceEnd) continue
    await setImmediate()
    sliceEnd = performance.now() + SLICE_MS
  }
}
