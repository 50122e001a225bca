/**
 * Runs one setup step and prints a line to standard error. On a terminal the line ends with the step's
 * duration.
 * @template T
 * @param {string} what e.g. `Bundling the programs`
 * @param {() => T | Promise<T>} work
 * @returns {Promise<T>}
 */
export async function step(what, work) {
  const terminal = process.stderr.isTTY
  process.stderr.write(terminal ? `${what} ... ` : `${what}\n`)
  const start = Date.now()
  try {
    const result = await work()
    if (terminal) process.stderr.write(`${((Date.now() - start) / 1000).toFixed(1)} s\n`)
    return result
  } catch (error) {
    if (terminal) process.stderr.write('failed\n')
    throw error
  }
}
