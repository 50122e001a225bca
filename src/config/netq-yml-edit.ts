import { realpathSync, statSync } from 'node:fs'
import { replaceFile } from '../platform/files.ts'
import type { LogLevel } from '../platform/log.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { readUserTextIfExists } from './text-decoding.ts'
import { ConfigError, parseYamlFile } from './yaml-validation.ts'

/** The servers that an agent reports to. An omitted key is reset to its default. */
export interface AgentServers {
  readonly servers?: readonly string[]
  readonly port?: number
  readonly vrf?: string
}

const AGENT_SECTION = 'netq-agent'

export function writeAgentServers(
  paths: InstallPaths,
  { servers, port, vrf }: AgentServers,
): Promise<boolean> {
  return writeAgentKeys(paths, { servers, port, vrf })
}

/** Enables or disables the sampling of interface counters. */
export function writeAgentStatsEnabled(paths: InstallPaths, enabled: boolean): Promise<boolean> {
  return writeAgentKeys(paths, { stats: enabled ? true : undefined })
}

/** Passing undefined restores the default level. */
export function writeAgentLogLevel(paths: InstallPaths, level: LogLevel | undefined): Promise<boolean> {
  return writeAgentKeys(paths, { log_level: level })
}

/**
 * Sets keys of the agent section in netq.yml, or removes those that are undefined. Preserves everything else,
 * including comments, and replaces the file atomically.
 * @returns true if the file changed
 * @throws ConfigError for invalid YAML, or a file system error; the file is then unchanged
 */
async function writeAgentKeys(
  paths: InstallPaths,
  values: Readonly<Record<string, unknown>>,
): Promise<boolean> {
  const path = paths.netqConfig
  const text = readUserTextIfExists(path)
  const { document } = await parseYamlFile(path, text ?? '')
  const { isMap } = await import('yaml')
  const existing = document.get(AGENT_SECTION)
  if (existing === undefined || existing === null) {
    if (Object.values(values).every((value) => value === undefined)) return false
    document.set(AGENT_SECTION, document.createNode({}))
  } else if (!isMap(existing))
    throw new ConfigError([{ path, message: `\`${AGENT_SECTION}\` must be a mapping of keys to values` }])
  for (const [key, value] of Object.entries(values)) {
    if (value !== undefined) document.setIn([AGENT_SECTION, key], document.createNode(value))
    else document.deleteIn([AGENT_SECTION, key])
  }
  const updated = document.toString({ lineWidth: 0 })
  if (updated === text) return false
  if (text === undefined) replaceFile(path, updated)
  else replaceFile(realpathSync(path), updated, statSync(path).mode & 0o777)
  return true
}
