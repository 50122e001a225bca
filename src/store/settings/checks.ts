import type { CustomCheck } from '../../model/settings/custom-check.ts'
import type { ExpectedCable } from '../../text/net/cable.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** Under which names there is what checks judge by: the blueprint, and the checks of each server's folder. */
export const BLUEPRINT_FIELD = 'blueprint'
export const formatCustomChecksField = (server: string) => `own ${server}`

/** How the cables should be; undefined: nobody has said it. Rejects if Redis does not answer. */
export async function readBlueprint({ redis, keys }: StoreHandle): Promise<ExpectedCable[] | undefined> {
  const text = await redis.hget(keys.checks, BLUEPRINT_FIELD)
  return text === null ? undefined : (JSON.parse(text) as ExpectedCable[])
}

/**
 * The checks that operators have written, on whichever server. One that is the same on several is there once;
 * of others with its name each says whose it is. Those of a server that has left the cluster do not count.
 * Rejects like `blueprintIn`.
 */
export async function readCustomChecks({ redis, keys }: StoreHandle): Promise<CustomCheck[]> {
  const [fields, serverList] = await Promise.all([
    redis.hgetall(keys.checks),
    redis.hget(keys.cluster, 'servers'),
  ])
  const servers = serverList?.split(' ') ?? []
  const checks = new Map<string, CustomCheck>()
  for (const [name, text] of Object.entries(fields).sort()) {
    const server = name.slice(formatCustomChecksField('').length)
    if (name === BLUEPRINT_FIELD || (servers.length > 1 && !servers.includes(server))) continue
    for (const check of JSON.parse(text) as CustomCheck[]) {
      const existing = checks.get(check.name)
      if (JSON.stringify(existing) === JSON.stringify(check)) continue
      const uniqueName = existing ? `${check.name} of ${server}` : check.name
      checks.set(uniqueName, { ...check, name: uniqueName })
    }
  }
  return [...checks.values()]
}
