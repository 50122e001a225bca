/** What operators declare about their network. server/api/settings/intent-file.ts reads their file. */

export const INTENT_RULE_KINDS = ['reach', 'never', 'anycast'] as const

export interface IntentRule {
  readonly name: string
  readonly kind: (typeof INTENT_RULE_KINDS)[number]
  /** Hostname globs, label selectors, and canonical addresses and prefixes. Empty for `anycast`. */
  readonly sources: readonly string[]
  /** Like `sources`. For `anycast`, only addresses and prefixes. */
  readonly targets: readonly string[]
  readonly vrf?: string
}

export const MAX_INTENT_RULES = 5000
/** The size limit of the request that uploads an intent file. */
export const MAX_INTENT_UPLOAD_BYTES = 2_000_000

const MAX_LINE_CHARS = 100

/** Formats rules as an intent file, which is read back as the same rules. */
export function formatIntentFile(rules: readonly IntentRule[]): string {
  if (rules.length === 0) return 'rules: {}\n'
  const lines = rules.flatMap(({ name, kind, sources, targets, vrf }) => [
    `  ${quoteYaml(name)}:`,
    ...(sources.length > 0 ? formatList('from', sources) : []),
    ...formatList(kind, targets),
    ...(vrf === undefined ? [] : formatList('vrf', [vrf])),
  ])
  return `rules:\n${lines.join('\n')}\n`
}

function formatList(key: string, values: readonly string[]): string[] {
  const items = values.map(quoteYaml)
  const line = `    ${key}: ${items.length === 1 ? items[0] : `[${items.join(', ')}]`}`
  // One item per line keeps the diff of a long list short.
  return line.length <= MAX_LINE_CHARS || items.length === 1
    ? [line]
    : [`    ${key}:`, ...items.map((item) => `      - ${item}`)]
}

/** Also quotes what other YAML readers would take for a number, a boolean or null. */
function quoteYaml(text: string): string {
  const isPlain = /^[a-z][\w.*=+/-]*$|^\d+(\.\d+){3}(\/\d+)?$/i.test(text)
  return isPlain && !/^(null|true|false|yes|no|on|off|y|n)$/i.test(text) ? text : JSON.stringify(text)
}
