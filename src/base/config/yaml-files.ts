/**
 * Decides which YAML files a node reads. Release 0.1.0 read fewer names than later ones, so a file such as
 * config.d/old.yaml may be one that an operator disabled. It can name other servers or run a command as root.
 * A node that was upgraded from 0.1.0 therefore keeps to that release's names.
 */

import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { listDirectory, readFileIfExists, replaceFile } from '../platform/files.ts'
import type { InstallPaths } from '../platform/paths.ts'
import type { ConfigIssue } from './yaml-validation.ts'

export const YAML_EXTENSION_PATTERN = /\.ya?ml$/i

/** `strict` reads only the names that release 0.1.0 read. */
type FileNamePolicy = 'strict' | 'all'

export interface YamlFileSelection {
  /** The files to read, in order of increasing precedence. */
  readonly files: readonly string[]
  /** One warning for each file that the policy excludes. */
  readonly ignored: readonly ConfigIssue[]
}

/** Selects netq.yml and its drop-ins. netq.yml overrides a netq.yaml next to it. */
export function selectConfigFiles(paths: InstallPaths): YamlFileSelection {
  const directory = dirname(paths.netqConfig)
  const variants = listDirectory(directory)
    .filter((name) => /^netq\.ya?ml$/i.test(name) && name !== 'netq.yml')
    .sort()
    .map((name) => join(directory, name))
  const candidates = [...variants, paths.netqConfig, ...listYamlFiles(paths.netqConfigDir)]
  const isStrictName = (path: string) => path.endsWith('.yml') && !variants.includes(path)
  return applyPolicy(paths, candidates, isStrictName, (path) =>
    variants.includes(path) ? `move its settings into ${paths.netqConfig}` : suggestRename(path, candidates),
  )
}

export function selectCheckFiles(paths: InstallPaths): YamlFileSelection {
  const candidates = listYamlFiles(paths.checks)
  const isStrictName = (path: string) => /\.ya?ml$/.test(path)
  return applyPolicy(paths, candidates, isStrictName, (path) => suggestRename(path, candidates))
}

/**
 * Saves the policy unless it is saved already. The agent calls this before it writes any of the files from
 * which the policy is inferred.
 */
export function recordFileNamePolicy(paths: InstallPaths): void {
  if (!existsSync(paths.fileNamePolicy)) replaceFile(paths.fileNamePolicy, `${inferPolicy(paths)}\n`)
}

function applyPolicy(
  paths: InstallPaths,
  candidates: readonly string[],
  isStrictName: (path: string) => boolean,
  describeHowToApply: (path: string) => string,
): YamlFileSelection {
  const others = candidates.filter((path) => !isStrictName(path))
  if (others.length === 0 || readPolicy(paths) === 'all') return { files: candidates, ignored: [] }
  return {
    files: candidates.filter(isStrictName),
    ignored: others.map((path) => ({
      path,
      message:
        'ignored, because this node was upgraded from netq 0.1.0, which did not read a file of this name. ' +
        `To apply it, ${describeHowToApply(path)}. To dismiss this warning, delete it or append .disabled to its name`,
    })),
  }
}

function suggestRename(path: string, siblings: readonly string[]): string {
  const target = path.replace(YAML_EXTENSION_PATTERN, '.yml')
  return `${siblings.includes(target) ? 'move its settings into' : 'rename it to'} ${basename(target)}`
}

/** A damaged file means `strict`, under which nothing takes effect unnoticed. */
function readPolicy(paths: InstallPaths): FileNamePolicy {
  const saved = readFileIfExists(paths.fileNamePolicy)
  if (saved === undefined) return inferPolicy(paths)
  return saved.trim() === 'all' ? 'all' : 'strict'
}

/** At each start, the agent of every release writes its state, and since 0.2.0 also the node's identity. */
function inferPolicy(paths: InstallPaths): FileNamePolicy {
  return mayExist(paths.agentState) && !existsSync(paths.nodeIdentity) ? 'strict' : 'all'
}

/** Unlike existsSync, returns true for a file in a directory that this user cannot enter. */
function mayExist(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined
  } catch {
    return true
  }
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
