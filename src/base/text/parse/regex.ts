import { RE2JS } from 're2js'

/**
 * Limit on the compiled size of a pattern. Bounded repetitions are expanded (`a{1000}` is 1,002
 * instructions), and matching time grows with size × text length. On 5,000 characters, 36,000 instructions
 * took 10 s and the worst known pattern of 2,000 takes 1 s. Typical patterns take microseconds.
 */
const MAX_PROGRAM_INSTRUCTIONS = 2000

const compiledPatterns = new Map<string, RE2JS>()

/** Returns an error phrase to follow the config key's name, or undefined if the pattern is valid. */
export function validateRegex(source: string): string | undefined {
  try {
    if (compile(source).programSize() <= MAX_PROGRAM_INSTRUCTIONS) return undefined
    return 'exceeds the regular expression size limit; use smaller repetition counts'
  } catch (error) {
    const reason = (error as Error).message.replace(/^error parsing regexp: /, '').replace('(?s)', '')
    return `is not a valid regular expression (${reason}; look-around and back-references are not supported)`
  }
}

/** Tests the entire text against the pattern. RE2 runs in linear time, so no pattern can hang it. */
export function isFullRegexMatch(source: string, text: string): boolean {
  let pattern = compiledPatterns.get(source)
  if (!pattern) {
    // A configuration has tens of patterns. The bound protects a process that loads many configurations.
    if (compiledPatterns.size > 1000) compiledPatterns.clear()
    pattern = compile(source)
    compiledPatterns.set(source, pattern)
  }
  return pattern.matches(text)
}

/** With DOTALL, `.` also matches newlines. The library prepends `(?s)`, which shows in its errors. */
const compile = (source: string) => RE2JS.compile(source, RE2JS.DOTALL)
