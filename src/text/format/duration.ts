/** A length of time as an operator types it: `5m`, `1h30m`. @param ms milliseconds */
export const formatDuration = (ms: number) =>
  formatAge(ms)
    .replace(/(:0[hms])+$/, '')
    .replaceAll(':', '')

/**
 * An age as NetQ prints it: the largest unit first, every smaller one given and none padded: `55s`,
 * `14m:10s`, `2h:42m:27s`, `3d:2h:5m:1s`. Part seconds are dropped; an age below zero (clocks differ a
 * little) is `0s`.
 * @param ms milliseconds
 */
export function formatAge(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  const [minutes, hours, days] = [
    Math.floor(seconds / 60),
    Math.floor(seconds / 3600),
    Math.floor(seconds / 86_400),
  ]
  const daysAndHours = `${days > 0 ? `${days}d:` : ''}${hours > 0 ? `${hours % 24}h:` : ''}`
  return `${daysAndHours}${minutes > 0 ? `${minutes % 60}m:` : ''}${seconds % 60}s`
}
