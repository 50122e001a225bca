import { z } from 'zod'
import { readVersionedFile } from '../../platform/versioned-files.ts'

const serverListSchema = z.object({ configured: z.array(z.string()), servers: z.array(z.string()).min(1) })

/**
 * Returns the servers to query, preferring the member list that the cluster last sent to the local agent. A
 * replaced server may still be running with no data, and would show an empty network.
 * @param configured the servers in netq.yml; the agent's list is used only if it started with the same ones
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
