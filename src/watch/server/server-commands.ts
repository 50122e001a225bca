import { runCommandLine } from '../../cli/main.ts'
import { NOT_COLLECTED_YET } from '../../protocol/read-model.ts'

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

/** Replaces the token of an earlier run, which a kept history has. */
export async function createEnrollmentToken(run: ServerCommandRunner): Promise<string> {
  await run('del', 'enrollment-token', 'lab').catch(() => {})
  return (await run('add', 'enrollment-token', 'lab')).trim()
}

interface ShownAgent {
  readonly hostname: string
  readonly status: string
  readonly unreadable: readonly { readonly reason: string }[] | null
}

async function listAgents(run: ServerCommandRunner): Promise<ShownAgent[]> {
  return (JSON.parse(await run('show', 'agents', 'json')) as { agents: ShownAgent[] }).agents
}

/** Resolves to the status of each host that the server knows, such as `Fresh`, by hostname. */
export async function listAgentStatuses(run: ServerCommandRunner): Promise<Map<string, string>> {
  return new Map((await listAgents(run)).map(({ hostname, status }) => [hostname, status]))
}

/** Resolves to the hosts that are `Fresh`, and have tried to read all their tables. */
export async function listCollectedHosts(run: ServerCommandRunner): Promise<string[]> {
  const isCollected = ({ status, unreadable }: ShownAgent) =>
    status === 'Fresh' && !unreadable?.some(({ reason }) => reason === NOT_COLLECTED_YET)
  return (await listAgents(run)).filter(isCollected).map(({ hostname }) => hostname)
}
