import { StringDecoder } from 'node:string_decoder'

/**
 * What gives the next line, without its end, of what `read` puts into its buffer. @param read how many bytes
 * it has put there; 0: there are no more
 * @returns undefined after the last whole line
 */
export function createLineReader(read: (buffer: Buffer) => number): () => string | undefined {
  const decoder = new StringDecoder('utf8')
  const portion = Buffer.allocUnsafe(2 ** 18)
  let rest = ''
  return () => {
    for (let looked = 0; ; ) {
      const end = rest.indexOf('\n', looked)
      if (end >= 0) {
        const line = rest.slice(0, end)
        rest = rest.slice(end + 1)
        return line
      }
      looked = rest.length
      const bytes = read(portion)
      if (bytes === 0) return undefined
      rest += decoder.write(portion.subarray(0, bytes))
    }
  }
}
