/** Work that yields between its steps, so that its caller can let other work run. */
export type Steps<T> = Generator<void, T>

export function runToEnd<T>(steps: Iterator<unknown, T, undefined>): T {
  let step = steps.next()
  while (!step.done) step = steps.next()
  return step.value
}
