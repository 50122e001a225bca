import { getNumber, getObject, getObjects, type JsonObject, parseJsonObjects } from '../core/json.ts'
import { scriptSource } from '../core/script.ts'

/**
 * Next hops that are objects of their own: those of MAC addresses behind several VTEPs (EVPN multihoming),
 * and of the routes that name only their numbers. That is so where net.ipv4.nexthop_compat_mode is 0;
 * elsewhere every route has its hops. What routes say themselves of their next hop (`nh_info`) serves where
 * `ip` does not know the question.
 */
export const nexthopSource = scriptSource(
  'nexthops',
  `read -r compat 2>/dev/null </proc/sys/net/ipv4/nexthop_compat_mode
[ "$compat" = 0 ] || only=fdb
ip -j nexthop show $only 2>/dev/null || :`,
  { triggers: ['nexthop'], isEventDriven: true },
)

/** Next hops by their number: `gateway` and `dev`, or a `group` of numbers. */
export type NexthopObjects = ReadonlyMap<number, JsonObject>

/** Those that routes tell of, and those in the output of `nexthopSource`. */
export function indexNexthopObjects(
  routes: readonly JsonObject[],
  output: string | undefined,
): NexthopObjects {
  const listed = output?.trim() ? parseJsonObjects(output, nexthopSource.argv, []) : []
  return new Map(
    [...routes.map((item) => getObject(item, 'nh_info')), ...listed].flatMap((object) => {
      const id = getNumber(object, 'id')
      return id === undefined ? [] : [[id, object]]
    }),
  )
}

/** One that nobody tells of has only its number. A group has no groups in it. */
export function expandNexthopGroup(id: number, objects: NexthopObjects): JsonObject[] {
  const object = objects.get(id) ?? { id }
  const group = getObjects(object, 'group')
  if (group.length === 0) return [object]
  return group.map((member) => {
    const [memberId, weight] = [getNumber(member, 'id'), getNumber(member, 'weight')]
    const resolved = memberId === undefined ? undefined : objects.get(memberId)
    return { ...(resolved ?? { id: memberId }), ...(weight === undefined ? {} : { weight }) }
  })
}
