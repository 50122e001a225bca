import { z } from 'zod'
import { type SchemaOutput, safeNameSchema } from './schemas.ts'

/**
 * A port of one server that another server cannot use. `server` is the other end: the target in a report,
 * and the source in a status.
 */
export type BlockedPath = SchemaOutput<typeof blockedPath>
const blockedPath = z.object({
  server: safeNameSchema,
  port: z.int().min(1).max(65_535),
  /** A PathProblem, possibly of a later release. */
  problem: safeNameSchema,
})
export const blockedPathsSchema = z.array(blockedPath).max(20).readonly()

export type PathProblem = 'no-connection' | 'large-packets' | 'sentinel'

const PROBLEM_SUFFIXES: ReadonlyMap<string, string> = new Map<PathProblem, string>([
  ['large-packets', ' (large packets)'],
  ['sentinel', ' (for its Sentinel)'],
])

/** Formats the paths to one server, as in `blocked from 10.0.0.5 on ports 6379, 9001`. */
export function formatBlockedPaths(paths: readonly BlockedPath[]): string {
  const sources = [...Map.groupBy(paths, ({ server }) => server)].map(([server, group]) => {
    const ports = group.map(({ port, problem }) => `${port}${PROBLEM_SUFFIXES.get(problem) ?? ''}`)
    return ` from ${server} on ${ports.length > 1 ? 'ports' : 'port'} ${ports.join(', ')}`
  })
  return `blocked${sources.join(' and')}`
}
