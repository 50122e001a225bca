import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { CGROUP_ROOTS } from '../../lab/machines/machine.ts'

export function listNamespaces(): string[] {
  try {
    return readdirSync('/run/netns')
  } catch {
    // The directory is created with the first namespace.
    return []
  }
}

export const isOurs = (name: string, run: string) => name.startsWith(`nqt-${run}`)

export function removeNamespace(name: string): void {
  execFileSync('ip', ['netns', 'delete', name])
}

/** Lists the cgroups of this run's machines. */
export function listCgroups(run: string): string[] {
  return CGROUP_ROOTS.filter((place) => existsSync(join(place, 'cgroup.procs'))).flatMap((place) =>
    readdirSync(place)
      .filter((name) => isOurs(name, run))
      .map((name) => join(place, name)),
  )
}

/** Removes the empty cgroups of this run. */
export function removeCgroups(run: string): void {
  for (const group of listCgroups(run))
    spawnSync('find', [group, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', '+'], { stdio: 'ignore' })
}
