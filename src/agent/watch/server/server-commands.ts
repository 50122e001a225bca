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

/** Resolves to the status of each host that the server knows, such as `Fresh`, by hostname. */
export async function listAgentStatuses(run: ServerCommandRunner): Promise<Map<string, string>> {
  const { agents } = JSON.parse(await run('show', 'agents', 'json')) as {
    agents: { hostname: string; status: string }[]
  }
  return new Map(agents.map(({ hostname, status }) => [hostname, status]))
}
