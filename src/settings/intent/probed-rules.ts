import { probeAddressSchema } from '../../protocol/agent/probe-assignment.ts'
import type { IntentRule } from './schema.ts'

/** Returns why no packet may be sent for a rule, or undefined if it can be probed. */
export function findProbeProblem({
  kind,
  targets,
  protocol,
  ports = [],
}: Omit<IntentRule, 'name'>): string | undefined {
  if (kind !== 'reach') return 'only a `reach` rule can be probed'
  if (targets.length > 1 || !probeAddressSchema.safeParse(targets[0]).success)
    return 'a probe needs one unicast address in `reach`, which is not link-local'
  if (protocol === 'udp') return 'UDP cannot be probed'
  return ports.length > 1 || ports[0]?.includes('-') ? 'a probe needs a single port' : undefined
}
