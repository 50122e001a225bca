/**
 * All of a message's body, as text; undefined if it has more than so many bytes: the message is ended then,
 * and no more of it is read.
 */
export async function readBodyText(
  message: AsyncIterable<Buffer>,
  maxBytes: number,
): Promise<string | undefined> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of message) {
    size += chunk.length
    // Leaving ends the message with it.
    if (size > maxBytes) return undefined
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}
