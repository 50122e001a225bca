import { realpathSync, statSync } from 'node:fs'
import { replaceFile } from '../platform/files.ts'
import type { LogLevel } from '../platform/log.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { ConfigError } from './config-error.ts'
import { NVIDIA_SERVER_KEYS } from './nvidia-netq-yml.ts'
import { readUserTextIfExists } from './text-decoding.ts'
import { YamlEditor } from './yaml/editing.ts'
import { parseYamlFile } from './yaml-validation.ts'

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
  return writeAgentKeys(paths, { servers, port, vrf }, NVIDIA_SERVER_KEYS)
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
 * @param obsolete the paths of keys that the new values replace
 * @returns true if the file changed
 * @throws ConfigError for invalid YAML, or a file system error; the file is then unchanged
 */
async function writeAgentKeys(
  paths: InstallPaths,
  values: Readonly<Record<string, unknown>>,
  obsolete: readonly (readonly string[])[] = [],
): Promise<boolean> {
  const path = paths.netqConfig
  const text = readUserTextIfExists(path)
  const { document, value } = await parseYamlFile(path, text ?? '')
  const editor = new YamlEditor(document)
  const existing = value[AGENT_SECTION] ?? undefined
  if (existing !== undefined && (typeof existing !== 'object' || Array.isArray(existing)))
    throw new ConfigError([{ path, message: `\`${AGENT_SECTION}\` must be a mapping of keys to values` }])
  const needsSection = existing !== undefined || Object.values(values).some((item) => item !== undefined)
  if (!needsSection && !obsolete.some((keys) => document.hasIn(keys))) return false
  if (needsSection && !editor.isSelfContained(AGENT_SECTION)) editor.set([AGENT_SECTION], existing ?? {})
  for (const keys of obsolete) editor.set(keys, undefined)
  for (const [key, item] of Object.entries(values)) editor.set([AGENT_SECTION, key], item)
  const updated = editor.toString()
  if (updated === text) return false
  if (text === undefined) replaceFile(path, updated)
  else replaceFile(realpathSync(path), updated, statSync(path).mode & 0o777)
  return true
}
