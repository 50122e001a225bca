/**
 * One cable of the expected topology. Each end is a node and an interface name or MAC address. `options` is
 * a list such as `match_type=portdescr,match_hostname=fqdn`, which older releases ignore.
 */
export type ExpectedCable = readonly [
  node: string,
  port: string,
  peer: string,
  peerPort: string,
  options?: string,
]

/** The matching options of ptmd, Cumulus Linux's Prescriptive Topology Manager, under its names. */
export const CABLE_OPTION_VALUES = {
  match_type: ['ifname', 'portdescr'],
  match_hostname: ['hostname', 'fqdn'],
  hostnametype: ['hostname', 'fqdn'],
} as const

export type CableOptions = {
  readonly [Key in keyof typeof CABLE_OPTION_VALUES]?: (typeof CABLE_OPTION_VALUES)[Key][number]
}

/** Omits the options that have no effect on this cable, because the stored blueprint has a size limit. */
export function createExpectedCable(
  ends: readonly [node: string, port: string, peer: string, peerPort: string],
  { match_type, match_hostname, hostnametype }: CableOptions,
): ExpectedCable {
  const hasDomain = ends[0].includes('.') || ends[2].includes('.')
  const options = [
    match_type === 'portdescr' && `match_type=${match_type}`,
    match_hostname && (hasDomain || match_hostname === 'fqdn') && `match_hostname=${match_hostname}`,
    hostnametype && hasDomain && `hostnametype=${hostnametype}`,
  ].filter(Boolean)
  return options.length === 0 ? ends : [...ends, options.join(',')]
}

export function readCableOptions([, , , , options]: ExpectedCable): CableOptions {
  return options ? Object.fromEntries(options.split(',').map((option) => option.split('='))) : {}
}

/** The size limit of the request that uploads a blueprint file. */
export const MAX_BLUEPRINT_UPLOAD_BYTES = 2_000_000
