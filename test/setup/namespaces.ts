import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { CGROUP_ROOTS } from '../../lab/machines/machine.ts'

/** The network namespaces of this machine that have a name. */
export function namespaces(): string[] {
  try {
    return readdirSync('/run/netns')
  } catch {
    // The folder is made with the first namespace.
    return []
  }
}

export const isOurs = (name: string, run: string) => name.startsWith(`nqt-${run}`)

export function removeNamespace(name: string): void {
  execFileSync('ip', ['netns', 'delete', name])
}

/** The control groups of the machines of this run. */
export function groupsOf(run: string): string[] {
  return CGROUP_ROOTS.filter((place) => existsSync(join(place, 'cgroup.procs'))).flatMap((place) =>
    readdirSync(place)
      .filter((name) => isOurs(name, run))
      .map((name) => join(place, name)),
  )
}

/** Removes those that nothing runs in any more. */
export function removeGroups(run: string): void {
  for (const group of groupsOf(run))
    spawnSync('find', [group, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', '+'], { stdio: 'ignore' })
}
