/** Finds the YAML files that a node reads. */

import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { listDirectory } from '../platform/files.ts'
import type { InstallPaths } from '../platform/paths.ts'

export const YAML_EXTENSION_PATTERN = /\.ya?ml$/i

/** Lists netq.yml and its drop-ins, in order of increasing precedence. netq.yml overrides a netq.yaml. */
export function listConfigFiles(paths: InstallPaths): string[] {
  const directory = dirname(paths.netqConfig)
  const variants = listDirectory(directory)
    .filter((name) => /^netq\.ya?ml$/i.test(name) && name !== 'netq.yml')
    .sort()
    .map((name) => join(directory, name))
  return [...variants, paths.netqConfig, ...listYamlFiles(paths.netqConfigDir)]
}

/** Lists the paths of a directory's YAML files in name order, without hidden ones. It may be missing. */
export function listYamlFiles(directory: string): string[] {
  try {
    const names = readdirSync(directory).filter(
      (name) => YAML_EXTENSION_PATTERN.test(name) && name[0] !== '.',
    )
    return names.sort().map((name) => join(directory, name))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
}
