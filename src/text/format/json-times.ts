/**
 * A value of this program, where times are milliseconds, for the JSON of an operator, where they are seconds
 * everywhere: the length `waitedMs` becomes `waitedSeconds`, and a point in time keeps its name. Arrays and
 * objects are gone through.
 * @param timestampKeys the keys whose numbers are points in time, ms since the epoch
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
