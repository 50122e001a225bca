import type { CustomCheck } from '../../model/settings/custom-check.ts'
import type { ExpectedCable } from '../../text/net/cable.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** Fields of the `checks` hash: one for the blueprint, and one for each server's custom checks. */
export const BLUEPRINT_FIELD = 'blueprint'
export const formatCustomChecksField = (server: string) => `own ${server}`

/** Reads the expected cabling. Resolves to undefined if no blueprint is configured. */
export async function readBlueprint({ redis, keys }: StoreHandle): Promise<ExpectedCable[] | undefined> {
  const text = await redis.hget(keys.checks, BLUEPRINT_FIELD)
  return text === null ? undefined : (JSON.parse(text) as ExpectedCable[])
}

/**
 * Reads the custom checks of all current members. Identical checks are merged. If different checks share a
 * name, the later ones get their server's address appended.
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
