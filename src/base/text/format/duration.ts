/** Formats a duration as an operator types it: `5m`, `1h30m`. */
export const formatDuration = (ms: number) =>
  formatAge(ms)
    .replace(/(:0[hms])+$/, '')
    .replaceAll(':', '')

/**
 * Formats an age as NetQ does, largest unit first and unpadded: `55s`, `14m:10s`, `3d:2h:5m:1s`. Fractions of
 * a second are dropped. A negative age (clocks differ slightly) becomes `0s`.
 */
export function formatAge(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  const minutes = Math.floor(seconds / 60)
  const hours = Math.floor(minutes / 60)
  const days = Math.floor(hours / 24)
  const daysAndHours = `${days > 0 ? `${days}d:` : ''}${hours > 0 ? `${hours % 24}h:` : ''}`
  return `${daysAndHours}${minutes > 0 ? `${minutes % 60}m:` : ''}${seconds % 60}s`
}
