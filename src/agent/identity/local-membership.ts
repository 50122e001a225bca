import { z } from 'zod'
import { readFileIfExists } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'

const memberStateSchema = z.object({
  desired: z.object({ formed: z.boolean(), order: z.array(z.string()), clusterId: z.string() }),
  pins: z.record(z.string(), z.string()),
})

type MemberState = z.infer<typeof memberStateSchema>

/** Reads the server list of the telemetry server on this machine. Returns undefined if it has none. */
export function readMemberState(paths: InstallPaths): MemberState | undefined {
  try {
    return memberStateSchema.safeParse(parseJsonObject(readFileIfExists(paths.clusterState))).data
  } catch {
    // cts-auth reports a file that cannot be read.
    return undefined
  }
}
