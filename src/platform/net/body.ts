/**
 * All of a message's body, as text; undefined if it has more than so many bytes: the message is ended then,
 * and no more of it is read.
 */
export async function readBodyText(
  message: AsyncIterable<Buffer>,
  bytes: number,
): Promise<string | undefined> {
  const parts: Buffer[] = []
  let size = 0
  for await (const part of message) {
    size += part.length
    // Leaving ends the message with it.
    if (size > bytes) return undefined
    parts.push(part)
  }
  return Buffer.concat(parts).toString()
}
