/** Formats a count with its noun: `1 batch`, `2 batches`, `0 bytes`. */
export function pluralize(count: number, singular: string, plural = `${singular}s`): string {
  return `${count} ${count === 1 ? singular : plural}`
}
