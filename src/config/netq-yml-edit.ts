import { realpathSync, statSync } from 'node:fs'
import { readFileIfExists, replaceFile } from '../platform/files.ts'
import type { LogLevel } from '../platform/log.ts'
import type { Paths } from '../platform/paths.ts'
import { ConfigError, parseYamlFile } from './yml-file.ts'

/**
 * Which servers an agent reports to. A key that is absent takes its default, whatever the file said before.
 */
export interface AgentServers {
  readonly servers?: readonly string[]
  readonly port?: number
  readonly vrf?: string
}

const AGENT_SECTION = 'netq-agent'

/** Writes which servers the agent reports to (see writeAgentKeys). */
export function writeAgentServers(paths: Paths, { servers, port, vrf }: AgentServers): Promise<boolean> {
  return writeAgentKeys(paths, { servers, port, vrf })
}

/** Writes whether the agent samples the counters of its interfaces (see writeAgentKeys). */
export function writeAgentStats(paths: Paths, enabled: boolean): Promise<boolean> {
  return writeAgentKeys(paths, { stats: enabled ? true : undefined })
}

/** Writes from which level on the agent logs; undefined: the default (see writeAgentKeys). */
export function writeAgentLogLevel(paths: Paths, level: LogLevel | undefined): Promise<boolean> {
  return writeAgentKeys(paths, { log_level: level })
}

/**
 * Writes these keys of the agent into netq.yml, or takes them out of it; everything else in it, comments too,
 * stays. The file is replaced whole.
 * @returns whether the file had to be changed
 * @throws ConfigMistakes if the file is no valid YAML, and what the file system throws; the file is then as
 * it was
 */
async function writeAgentKeys(paths: Paths, values: Readonly<Record<string, unknown>>): Promise<boolean> {
  const text = readFileIfExists(paths.netqConfig)
  const { document } = await parseYamlFile(paths.netqConfig, text ?? '')
  const { isMap } = await import('yaml')
  const existing = document.get(AGENT_SECTION)
  if (existing === undefined || existing === null) {
    if (Object.values(values).every((value) => value === undefined)) return false
    document.set(AGENT_SECTION, document.createNode({}))
  } else if (!isMap(existing)) {
    throw new ConfigError([
      { path: paths.netqConfig, message: `\`${AGENT_SECTION}\` must be a mapping of keys to values` },
    ])
  }
  for (const [key, value] of Object.entries(values)) {
    if (value !== undefined) document.setIn([AGENT_SECTION, key], document.createNode(value))
    else document.deleteIn([AGENT_SECTION, key])
  }
  const updated = document.toString({ lineWidth: 0 })
  if (updated === text) return false
  if (text === undefined) replaceFile(paths.netqConfig, updated)
  else {
    const target = realpathSync(paths.netqConfig)
    replaceFile(target, updated, statSync(target).mode & 0o777)
  }
  return true
}
