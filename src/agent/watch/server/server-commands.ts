import { runCommandLine } from '../../../cli/main.ts'

/** Runs a `netq` command on the throwaway server, and resolves to its output. Rejects if it fails. */
export type ServerCommandRunner = (...words: string[]) => Promise<string>

export function createServerCommandRunner(root: string): ServerCommandRunner {
  return async (...words) => {
    const out: Buffer[] = []
    const err: string[] = []
    const io = {
      out: async (text: string | Uint8Array) => void out.push(Buffer.from(text)),
      err: async (text: string) => void err.push(text),
      confirm: async () => undefined,
    }
    const status = await runCommandLine(words, { NETQ_ROOT: root }, io)
    const output = Buffer.concat(out).toString()
    if (status !== 0) throw new Error((err.join('') || output).trim())
    return output
  }
}
