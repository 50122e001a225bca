const UNITS = ['', 'k', 'M', 'G', 'T', 'P']

/** A figure with its unit as people read it: `0 bit/s`, `12.3 kbit/s`, `1.2 Gbit/s`. A k is 1000. */
export function formatSiUnits(value: number, unit: string): string {
  let shown = value
  let step = 0
  for (; Math.round(shown * 10) / 10 >= 1000 && step < UNITS.length - 1; step++) shown /= 1000
  return `${step === 0 ? Math.round(shown) : shown.toFixed(1)} ${UNITS[step]}${unit}`
}

/** Memory and disks as `free -h` and `df -h` count them: `71.2 MiB`, `75.0 GiB`. */
export function formatBytes(bytes: number): string {
  const units = ['MiB', 'GiB', 'TiB']
  let shown = bytes / 2 ** 20
  let step = 0
  for (; Math.round(shown * 10) / 10 >= 1024 && step < units.length - 1; step++) shown /= 1024
  return `${shown.toFixed(1)} ${units[step]}`
}
