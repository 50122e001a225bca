import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { getServiceDeclaration } from '../../src/base/platform/service-catalog.ts'
import { until } from '../util/until.ts'
import type { LabNode } from './node.ts'

/** The file that each daemon creates once it has started. */
const READY_FILES = { 'netq-agent': 'agentStatus', netqd: 'netqdSocket' } as const

/** Starts the program $@ as the service $0, with the pid file and the log that the CLI uses. */
const START_SCRIPT = `
mkdir -p /run/netq/pids
setsid sh -c 'cat /proc/$$/stat >/run/netq/pids/$0 && exec "$@"' "$0" "$@" </dev/null >>/var/log/$0.log 2>&1 &`

/**
 * Starts a daemon of the agent package on a new node. `netq config start` would add 0.5 s of CPU time.
 * @param checkout the directory that contains `dist`
 * @param path the daemon's PATH
 */
export async function startNodeDaemon(
  node: LabNode,
  name: keyof typeof READY_FILES,
  checkout: string,
  path = process.env.PATH,
): Promise<void> {
  const { nodeOptions = [] } = getServiceDeclaration(name)
  const cache = process.env.NODE_COMPILE_CACHE ?? join(checkout, 'dist/.compile-cache')
  const program = [process.execPath, ...nodeOptions, join(checkout, `dist/${name}.js`)]
  await node.run(
    'sh',
    '-c',
    START_SCRIPT,
    name,
    'env',
    `PATH=${path}`,
    `NODE_COMPILE_CACHE=${cache}`,
    ...program,
  )
  const paths = resolvePaths(node.root)
  await until(`${name} starts on ${node.name}; see ${paths.logs[name]}`, () =>
    existsSync(paths[READY_FILES[name]]),
  )
}
