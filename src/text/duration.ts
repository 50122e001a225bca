/** A length of time as an operator types it: `5m`, `1h30m`. @param ms milliseconds */
export const span = (ms: number) =>
  ago(ms)
    .replace(/(:0[hms])+$/, '')
    .replaceAll(':', '')

/**
 * An age as NetQ prints it: the largest unit first, every smaller one given and none padded: `55s`,
 * `14m:10s`, `2h:42m:27s`, `3d:2h:5m:1s`. Part seconds are dropped; an age below zero (clocks differ a
 * little) is `0s`.
 * @param ms milliseconds
 */
export function ago(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  const parts: [number, string][] = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'm'],
    [seconds % 60, 's'],
  ]
  const first = parts.findIndex(([count, unit]) => count > 0 || unit === 's')
  return parts
    .slice(first)
    .map(([count, unit]) => `${count}${unit}`)
    .join(':')
}
