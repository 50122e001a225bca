const SI_PREFIXES = ['', 'k', 'M', 'G', 'T', 'P']

/** Formats a value with a decimal SI prefix: `0 bit/s`, `12.3 kbit/s`, `1.2 Gbit/s`. */
export function formatSiUnits(value: number, unit: string): string {
  let scaled = value
  let exponent = 0
  for (; Math.round(scaled * 10) / 10 >= 1000 && exponent < SI_PREFIXES.length - 1; exponent++) scaled /= 1000
  return `${exponent === 0 ? Math.round(scaled) : scaled.toFixed(1)} ${SI_PREFIXES[exponent]}${unit}`
}

/** Formats a memory or disk size in binary units, like `free -h` and `df -h`: `71.2 MiB`, `75.0 GiB`. */
export function formatBytes(bytes: number): string {
  const units = ['MiB', 'GiB', 'TiB']
  let scaled = bytes / 2 ** 20
  let exponent = 0
  for (; Math.round(scaled * 10) / 10 >= 1024 && exponent < units.length - 1; exponent++) scaled /= 1024
  return `${scaled.toFixed(1)} ${units[exponent]}`
}

/** Adds dBm to an optical power, because link budgets are in dBm. It is undefined without light. */
export function formatMeasurement(value: number, unit: string): string {
  return `${value} ${unit}${unit === 'mW' && value > 0 ? ` (${(10 * Math.log10(value)).toFixed(2)} dBm)` : ''}`
}

/** Formats the speed of a port: `100M`, `2.5G`. */
export const formatPortSpeed = (megabitsPerSecond: number): string =>
  formatSiUnits(megabitsPerSecond * 1e6, '').replace(/(\.0)? /, '')
