import { compileGlob } from '../parse/glob.ts'

/** A host name as the store knows it, whatever its case and with or without a last dot: `VM.` is vm. */
export function normalizeHostname(name: string): string {
  let end = name.length
  // Not by a regular expression: whoever says that its neighbor is called by a million dots holds up all.
  while (name[end - 1] === '.') end--
  return name.slice(0, end).toLowerCase()
}

/** Whether a host fits a name or a pattern, in capitals or not. */
export function createHostMatcher(pattern: string): (hostname: string) => boolean {
  const matches = compileGlob(normalizeHostname(pattern))
  return (hostname) => matches(normalizeHostname(hostname))
}
