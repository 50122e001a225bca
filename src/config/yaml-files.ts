import { readdirSync } from 'node:fs'
import { join } from 'node:path'

export const YAML_EXTENSION_PATTERN = /\.ya?ml$/i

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
