/** So many of something as a person says it: `1 batch`, `2 batches`, `0 bytes`. */
export function pluralize(n: number, one: string, several = `${one}s`): string {
  return `${n} ${n === 1 ? one : several}`
}
