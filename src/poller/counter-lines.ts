import type { PortCounters } from '../collect/driver.ts'
import { batchLineEncoders } from '../contracts/protocol/batch.ts'
import { isSampleInterfaceName } from '../contracts/protocol/samples.ts'

/** The store would reject the whole batch for one value that is not a whole number. */
const isCount = (value: bigint | number | undefined): boolean =>
  typeof value === 'bigint' ? value > 0n : Number.isSafeInteger(value) && value! > 0

/** Converts counters to batch lines. They are written as text, because JSON.stringify rejects a bigint. */
export function toCounterLines(counters: ReadonlyMap<string, PortCounters>): string[] {
  return [...counters]
    .filter(([name]) => isSampleInterfaceName(name))
    .map(([name, values]) => {
      const fields = Object.entries(values).filter(([, value]) => isCount(value))
      return batchLineEncoders.sample(
        name,
        `{${fields.map(([field, value]) => `"${field}":${value}`).join()}}`,
      )
    })
}
