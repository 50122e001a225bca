import { compileGlob } from '../parse/glob.ts'

/** Returns the hostname as stored: lowercase and without trailing dots, so `VM.` becomes `vm`. */
export function normalizeHostname(name: string): string {
  let end = name.length
  // A regular expression would take quadratic time on a hostile name with a million dots.
  while (name[end - 1] === '.') end--
  return name.slice(0, end).toLowerCase()
}

/** Creates a case-insensitive matcher for a hostname or glob. */
export function createHostMatcher(pattern: string): (hostname: string) => boolean {
  const matches = compileGlob(normalizeHostname(pattern))
  return (hostname) => matches(normalizeHostname(hostname))
}
