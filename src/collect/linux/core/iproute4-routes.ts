/** A next hop of iproute2 4.x: JSON members, then the device and weight as plain text, then the flags. */
const HOP =
  /((?:,"encap":[^[\]{}]*?)?(?:,"gateway":"[^"]*"|,"via":\{[^}]*\})?)dev (\S+) weight (\d+) ,("flags":\[[^\]]*\])/g
const HOP_LIST = new RegExp(`(?:${HOP.source})+`, 'g')
/** Metrics without names, such as `[1400 ]`. They are dropped, because an MTU looks like any other. */
const UNNAMED_METRICS = /,"metrics":\[(?!\{)[^\]]*\]/g

/** Rewrites the multipath routes of iproute2 4.x (Debian 10), which are not JSON, into the later format. */
export function repairIproute4Routes(output: string): string {
  const formatHop = ([, members = '', dev, weight, flags]: RegExpExecArray) =>
    `{"dev":${JSON.stringify(dev)},"weight":${weight},${flags}${members}}`
  return output
    .replace(UNNAMED_METRICS, '')
    .replace(HOP_LIST, (hops) => `,"nexthops":[${[...hops.matchAll(HOP)].map(formatHop).join()}]`)
}
