import { unescape as unescapeQuery } from 'node:querystring'
import { INTERFACE_COUNTERS } from '../../protocol/stats/counter-increases.ts'
import type { StatsStreamEntry } from '../../protocol/stats/samples.ts'
import { SAMPLES_MEASUREMENT } from './names-and-ports.ts'

/** InfluxDB integers are signed. The kernel's counters are unsigned, but never get this high in practice. */
const MAX_INT64 = 2n ** 63n - 1n

/**
 * Converts an entry to line protocol. Counters stay strings, because a JavaScript number loses precision
 * above 2^53.
 */
export function entryToLineProtocol({ host, time, lines }: StatsStreamEntry): string[] {
  if (lines === '') return []
  return lines.split('\n').map((line) => {
    const [name = '', counters = ''] = line.split('\t')
    const values = new Map([...counters.matchAll(/"(\w+)":(\d+)/g)].map(([, key, digits]) => [key, digits!]))
    const fields = INTERFACE_COUNTERS.map((counter) => clampToInt64(values.get(counter) ?? '0'))
    return formatPoint(host, encodeTagValue(name), fields, time)
  })
}

/** Converts CSV with the columns name, tags, time, hostname, interface and the counters to line protocol. */
export function csvToLineProtocol(csv: string): string[] {
  const [, ...rows] = csv.split('\n').filter((row) => row !== '')
  return rows.map((row) => {
    const [, , time = '', host = '', name = '', ...values] = row.split(',')
    return formatPoint(host, name, values, time)
  })
}

/** @param name encoded, so it holds no comma or space */
function formatPoint(host: string, name: string, values: readonly string[], time: string): string {
  const fields = INTERFACE_COUNTERS.map((counter, i) => `${counter}=${values[i] || '0'}i`).join(',')
  return `${SAMPLES_MEASUREMENT},hostname=${host},interface=${name} ${fields} ${time}`
}

function clampToInt64(digits: string): string {
  return digits.length >= 19 && BigInt(digits) > MAX_INT64 ? String(MAX_INT64) : digits
}

/** Percent-encodes unusual characters, because line protocol cannot escape every backslash. */
export const encodeTagValue = (text: string): string =>
  text.replace(/[^\w./:@+-]/gu, (char) => Buffer.from(char).toString('hex').replace(/../g, '%$&'))

export const decodeTagValue = (value = ''): string => unescapeQuery(value)
