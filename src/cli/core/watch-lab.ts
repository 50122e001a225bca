/**
 * `netq watch lab` as far as the CLI knows it; `bin/netq` runs its program. Like the demo, it is kept out of
 * the grammar, where it would shadow a host named `watch`.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { listDirectory, readFileIfExists } from '../../base/platform/files.ts'
import { resolveLabDirectories, resolveLabPaths, STATE_FILE } from '../../protocol/agent/lab-paths.ts'
import { WATCH_LAB_SUMMARY, WATCH_LAB_USAGE } from '../../protocol/agent/watch-options.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import type { CliCommand } from './command.ts'
import { hasDemo } from './demo.ts'

export const watchLabCommand: CliCommand = {
  usage: 'watch lab',
  displayUsage: WATCH_LAB_USAGE,
  summary: WATCH_LAB_SUMMARY,
  handledBy: 'here',
  async run() {
    throw new Error(
      hasDemo
        ? '`watch lab` must be the first words, and accepts only its own options. Nothing was started. To list the options, run: netq watch lab --help'
        : 'the .deb and .rpm packages do not include `watch lab`. Nothing was started. Run it from the npm package or a checkout.',
    )
  },
}

/** No query starts with `lab`, so these words cannot be about a host named `watch`. */
export const isWatchLabCommand = ([first, second]: readonly string[]): boolean =>
  first === 'watch' && second === 'lab'

/** Returns the keyword that completion offers after these words, if any. */
export function listWatchLabWords(before: readonly string[]): string[] {
  if (before.length === 0) return ['watch']
  return before.join(' ') === 'watch' ? ['lab'] : []
}

/** For completion. The list is empty for a user who cannot read the directory. */
export function listWatchedLabNames(env: NodeJS.ProcessEnv): string[] {
  const { running } = resolveLabDirectories(env)
  try {
    const states = listDirectory(running).flatMap(
      (one) => readFileIfExists(join(running, one, STATE_FILE)) ?? [],
    )
    return states.map((text) => (JSON.parse(text) as { name: string }).name)
  } catch {
    return []
  }
}

/** Returns the environment in which commands go to the server of a watched lab. Throws if there is none. */
export function selectLabServer(lab: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const { root } = resolveLabPaths(lab, env)
  if (existsSync(root)) return { ...env, NETQ_ROOT: root }
  throw new UserError(
    process.getuid?.() === 0
      ? `the lab ${lab} is not being watched. Run \`netq watch lab ${lab}\``
      : 'only root can query a watched lab. Run the command with sudo.',
  )
}
