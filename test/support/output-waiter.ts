import { until } from './until.ts'

/** Returns a function that runs a command line until its output matches. A full poll fits in its deadline. */
export const createOutputWaiter = (netq) => (line: string, pattern: RegExp) =>
  until(
    `${line} matches ${pattern}`,
    async () => {
      const { out, err } = await netq(...line.split(' '))
      if (!pattern.test(out + err)) throw new Error(out + err)
      return true
    },
    90_000,
  )
