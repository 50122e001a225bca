import { createInterface } from 'node:readline'

/** Reads a line per prompt from standard input, without echo on a terminal. Stops early at its end. */
export async function readSecretLines(prompts: readonly string[]): Promise<string[]> {
  const { stdin, stderr } = process
  // A terminal interface turns the echo off, and without an output it shows nothing itself.
  const reader = createInterface({ input: stdin, terminal: stdin.isTTY === true, crlfDelay: Infinity })
  const lines = reader[Symbol.asyncIterator]()
  const secrets: string[] = []
  try {
    for (const prompt of prompts) {
      if (stdin.isTTY) stderr.write(prompt)
      const { done, value } = await lines.next()
      if (stdin.isTTY) stderr.write('\n')
      if (done) break
      // Windows editors start a file with a byte order mark.
      secrets.push(value.replace(/^\ufeff/, ''))
    }
    return secrets
  } finally {
    reader.close()
  }
}

/** Resolves to '' if there is no line. */
export const readSecretLine = async (prompt: string): Promise<string> =>
  (await readSecretLines([prompt]))[0] ?? ''
