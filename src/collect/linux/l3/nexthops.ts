import {
  defineScriptSource,
  type ExecSource,
  type JsonObject,
} from '../../../tables/core/source-definitions.ts'
import { DEFINE_TRY_LISTING, hasFailedListing, selectListedJson } from '../core/failed-listing.ts'
import { parseJsonObjects } from '../core/json.ts'
import { getNumber, getObject, getObjectList } from '../core/json-getters.ts'

/**
 * Lists nexthop objects. FDB entries use them for EVPN multihoming. Routes need them only if
 * net.ipv4.nexthop_compat_mode is 0; otherwise each route includes its hops. If `ip` lacks the command, the
 * routes' `nh_info` is used.
 */
export const nexthopSource: ExecSource = {
  ...defineScriptSource(
    'nexthops',
    `read -r compat 2>/dev/null </proc/sys/net/ipv4/nexthop_compat_mode
[ "$compat" = 0 ] || only=fdb
${DEFINE_TRY_LISTING}
try_listing ip -j nexthop show $only`,
    { triggers: ['nexthop'], isEventDriven: true },
  ),
  findUnseen: (output) => (hasFailedListing(output) ? 'nexthop' : undefined),
}

/** Nexthop objects by ID. Each has `gateway` and `dev`, or a `group` of IDs. */
export type NexthopObjects = ReadonlyMap<number, JsonObject>

/** Combines the `nh_info` of the routes with the output of `nexthopSource`. */
export function indexNexthops(routes: readonly JsonObject[], output?: string): NexthopObjects {
  const json = selectListedJson(output)
  const listed = json ? parseJsonObjects(json, nexthopSource, []) : []
  return new Map(
    [...routes.map((item) => getObject(item, 'nh_info')), ...listed].flatMap((object) => {
      const id = getNumber(object, 'id')
      return id === undefined ? [] : [[id, object]]
    }),
  )
}

/** Returns the members of a group, which never nests, or the nexthop itself. Unknown ones have only an ID. */
export function expandNexthopGroup(id: number, objects: NexthopObjects): JsonObject[] {
  const object = objects.get(id) ?? { id }
  const group = getObjectList(object, 'group')
  if (group.length === 0) return [object]
  return group.map((member) => {
    const memberId = getNumber(member, 'id')
    const weight = getNumber(member, 'weight')
    const resolved = memberId === undefined ? undefined : objects.get(memberId)
    return { ...(resolved ?? { id: memberId }), ...(weight === undefined ? {} : { weight }) }
  })
}
