import { StringDecoder } from 'node:string_decoder'

/**
 * Creates a synchronous reader that returns the next line without its newline, or undefined after the last
 * complete line.
 * @param read fills the buffer and returns the number of bytes read, or 0 at the end of input
 */
export function createLineReader(read: (buffer: Buffer) => number): () => string | undefined {
  const decoder = new StringDecoder('utf8')
  const chunk = Buffer.allocUnsafe(2 ** 18)
  let pending = ''
  return () => {
    for (let scanned = 0; ; ) {
      const end = pending.indexOf('\n', scanned)
      if (end >= 0) {
        const line = pending.slice(0, end)
        pending = pending.slice(end + 1)
        return line
      }
      scanned = pending.length
      const bytes = read(chunk)
      if (bytes === 0) return undefined
      pending += decoder.write(chunk.subarray(0, bytes))
    }
  }
}
