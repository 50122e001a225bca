import { compileGlob } from '../parse/glob.ts'

/** Returns the hostname as stored: lowercase and without trailing dots, so `VM.` becomes `vm`. */
export function normalizeHostname(name: string): string {
  let end = name.length
  // A regular expression would take quadratic time on a hostile name with a million dots.
  while (name[end - 1] === '.') end--
  return name.slice(0, end).toLowerCase()
}

/** Returns true if an agent can have this name. The store applies the same rule (lua/prelude.lua). */
export const isValidHostname = (name: string): boolean => /^[a-z\d][\w.-]{0,252}$/i.test(name)

/** Creates a case-insensitive matcher for a hostname or glob. */
export function createHostMatcher(pattern: string): (hostname: string) => boolean {
  const matches = compileGlob(normalizeHostname(pattern))
  return (hostname) => matches(normalizeHostname(hostname))
}

const LOCALHOST_NAMES = ['', '4', '6'].flatMap((family) =>
  ['', '.local', '.localdomain', '.localdomain4', '.localdomain6'].map(
    (domain) => `localhost${family}${domain}`,
  ),
)

/** Hostnames of machines that DHCP or an administrator has not named yet. */
export const DEFAULT_HOSTNAMES: readonly string[] = [
  ...LOCALHOST_NAMES,
  'debian',
  'cumulus',
  'linux',
  'sonic',
  'switch',
]

/** Default hostnames are not unique: other unnamed nodes may have the same one. */
export const isDefaultHostname = (name: string) => DEFAULT_HOSTNAMES.includes(name.toLowerCase())

/** True for `namespace/service` and `namespace/service:port name`. Each part is a DNS label. */
export const isKubeServiceName = (text: string): boolean =>
  /^[a-z\d-]{1,63}\/[a-z][a-z\d-]{0,62}(:[a-z\d-]{1,63})?$/.test(text)
