import type { Profile, Profiles } from '../../../settings/devices/profile.ts'
import { CISCO_PROFILES } from './cisco.ts'
import { DELL_PROFILES } from './dell.ts'
import { FIREWALL_PROFILES } from './firewalls.ts'
import { HPE_PROFILES } from './hpe.ts'
import { ROUTER_PROFILES } from './routers.ts'
import { STANDARD_PROFILE } from './standard.ts'
import { SWITCH_PROFILES } from './switches.ts'

export const VENDOR_PROFILES: Profiles = {
  ...{ ...CISCO_PROFILES, ...DELL_PROFILES, ...HPE_PROFILES },
  ...{ ...FIREWALL_PROFILES, ...ROUTER_PROFILES, ...SWITCH_PROFILES },
}

/** The entries of all profiles that match a device, in the order in which they are tried. */
export interface MergedProfile extends Required<Omit<Profile, 'match' | 'lldp_interface'>> {
  readonly names: readonly string[]
  readonly lldp_interface: string | undefined
}

/** Selects profiles by sysObjectID. An operator's come first, and replace a built-in one of their name. */
export class ProfileSet {
  private readonly profiles: readonly (readonly [name: string, profile: Profile])[]
  private readonly merged = new Map<string, MergedProfile>()

  constructor(custom: Profiles = {}) {
    this.profiles = Object.entries({ ...custom, ...VENDOR_PROFILES, ...custom })
  }

  /** Returns the same object for the same profiles. */
  select(objectId = ''): MergedProfile {
    const matching = this.profiles.filter(([, { match }]) =>
      match.some((oid) => `${objectId}.`.startsWith(`${oid}.`)),
    )
    const names = matching.map(([name]) => name)
    const profiles = [...matching.map(([, profile]) => profile), STANDARD_PROFILE]
    const merged = this.merged.get(names.join()) ?? {
      names,
      sensors: profiles.flatMap(({ sensors = [] }) => sensors),
      cpu: profiles.flatMap(({ cpu = [] }) => cpu),
      memory: profiles.flatMap(({ memory = [] }) => memory),
      bgp: profiles.flatMap(({ bgp = [] }) => bgp),
      neighbors: profiles.flatMap(({ neighbors = [] }) => neighbors),
      lldp_interface: profiles.find((profile) => profile.lldp_interface)?.lldp_interface,
    }
    this.merged.set(names.join(), merged)
    return merged
  }
}

export const BUILT_IN_PROFILES = new ProfileSet()
