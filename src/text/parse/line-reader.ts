import { StringDecoder } from 'node:string_decoder'

/**
 * What gives the next line, without its end, of what `read` puts into its buffer. @param read how many bytes
 * it has put there; 0: there are no more
 * @returns undefined after the last whole line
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
