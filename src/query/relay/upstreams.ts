import { z } from 'zod'
import { readVersionedFile } from '../../platform/versioned-files.ts'

const serverListSchema = z.object({ configured: z.array(z.string()), servers: z.array(z.string()).min(1) })

/**
 * The servers to ask: those that the cluster has named to the agent of this node since. One that was replaced
 * may still run, alone and empty, and would show an empty network.
 * @param agentStatusPath where the agent says which it uses
 * @param configured those of netq.yml; the agent knows better only if it was started with the same
 */
export function readUpstreamServers(
  agentStatusPath: string,
  configured: readonly string[],
): readonly string[] {
  try {
    const status = serverListSchema.parse(
      JSON.parse(readVersionedFile('agent-status', agentStatusPath) ?? 'null'),
    )
    return status.configured.join() === configured.join() ? status.servers : configured
  } catch {
    return configured
  }
}
