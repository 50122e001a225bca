/**
 * Recursively converts internal millisecond values to the seconds used in all public JSON. A duration such as
 * `waitedMs` is renamed to `waitedSeconds`; a timestamp keeps its key.
 * @param timestampKeys keys whose values are timestamps in ms since the epoch
 */
export function convertTimesToSeconds(value: unknown, timestampKeys: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => convertTimesToSeconds(item, timestampKeys))
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).map(([key, item]): [string, unknown] => {
    if (typeof item !== 'number') return [key, convertTimesToSeconds(item, timestampKeys)]
    if (timestampKeys.includes(key)) return [key, item / 1000]
    return /[a-z]Ms$/.test(key) ? [key.replace(/Ms$/, 'Seconds'), item / 1000] : [key, item]
  })
  return Object.fromEntries(entries)
}
