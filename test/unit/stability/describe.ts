/** Turns output into facts of the contract. */

/** Every duration in the sample data has this length, so that its unit can be read from the output. */
export const SAMPLE_DURATION_MS = 420_000

/** Lists the path, type and unit of every value. Other sample numbers must be below 1e9. */
export function describeJson(subject: string, value: unknown, path = ''): string[] {
  if (value === undefined) return []
  const fact = `${subject} ${path || '.'}: ${describeType(value)}`
  if (Array.isArray(value))
    return [fact, ...value.flatMap((item) => describeJson(subject, item, `${path}[]`))]
  if (typeof value !== 'object' || value === null) return [fact]
  return [
    fact,
    ...Object.entries(value).flatMap(([key, item]) => describeJson(subject, item, `${path}.${key}`)),
  ]
}

function describeType(value: unknown): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  if (typeof value !== 'number') return typeof value
  if (value > 1e12) return 'number, epoch milliseconds'
  if (value > 1e9) return 'number, epoch seconds'
  if (value === SAMPLE_DURATION_MS) return 'number, milliseconds'
  return value === SAMPLE_DURATION_MS / 1000 ? 'number, seconds' : 'number'
}

/** Lists the column headers of every table in a text: the cells of a line that is followed by dashes. */
export function describeColumns(command: string, text: string): string[] {
  const headerLines = [...text.matchAll(/^(.+)\n-+( +-+)+$/gm)].map(([, line]) => line!)
  return headerLines.flatMap((line) => line.split(/ {2,}/).map((header) => `column ${command}: ${header}`))
}
