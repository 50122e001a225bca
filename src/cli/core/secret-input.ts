import { createInterface } from 'node:readline'

/** Reads a line from standard input, without echo on a terminal. Resolves to '' if there is none. */
export async function readSecretLine(prompt: string): Promise<string> {
  const { stdin, stderr } = process
  // A terminal interface turns the echo off, and without an output it shows nothing itself.
  const lines = createInterface({ input: stdin, terminal: stdin.isTTY === true })
  if (stdin.isTTY) stderr.write(prompt)
  try {
    for await (const line of lines) return line
    return ''
  } finally {
    lines.close()
    if (stdin.isTTY) stderr.write('\n')
  }
}
