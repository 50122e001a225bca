interface AbbreviationLimit {
  readonly minChars: number
  /** Matches the preceding words. If absent, the limit applies everywhere. */
  readonly after?: RegExp
}

/** Keywords whose shorter abbreviations stand for an older keyword: `show p` is `show past`. */
const LIMITS: readonly (readonly [keyword: string, limit: AbbreviationLimit])[] = [
  ['accept', { minChars: 3, after: /^$/ }],
  ['aging', { minChars: 2 }],
  ['alert', { minChars: 2 }],
  ['alert-severity', { minChars: 2 }],
  ['alerts', { minChars: 2 }],
  ['audit', { minChars: 2 }],
  ['audit-syslog', { minChars: 2 }],
  ['between', { minChars: 2, after: /\btrace .* from\b/ }],
  ['certificate', { minChars: 2 }],
  ['change', { minChars: 3, after: /^$/ }],
  ['close', { minChars: 3 }],
  ['config', { minChars: 4, after: /\b(changes|retention|diff)\b/ }],
  ['credentials', { minChars: 2 }],
  ['del', { minChars: 3, after: /^(?!config\b)/ }],
  ['devices', { minChars: 2 }],
  ['devices', { minChars: 7, after: /^add$/ }],
  ['dom', { minChars: 3 }],
  ['dom-series', { minChars: 4 }],
  ['exclude', { minChars: 2, after: /^diff\b/ }],
  ['exclude', { minChars: 3, after: /\bcheck all\b/ }],
  ['from', { minChars: 2, after: /^config ts add notifier silence\b/ }],
  ['impact', { minChars: 2 }],
  ['interface-utilization', { minChars: 11 }],
  ['interface-rates', { minChars: 11 }],
  ['isis', { minChars: 2 }],
  ['junit', { minChars: 2 }],
  ['labels', { minChars: 2 }],
  ['outages', { minChars: 2 }],
  ['mcp', { minChars: 3 }],
  ['port', { minChars: 2, after: /\btrace\b/ }],
  ['protocol', { minChars: 3, after: /\btrace\b/ }],
  ['probe', { minChars: 2 }],
  ['probes', { minChars: 2 }],
  ['record', { minChars: 3, after: /^$/ }],
  ['resource-series', { minChars: 10 }],
  ['rip', { minChars: 2 }],
  ['security', { minChars: 3 }],
  ['silence', { minChars: 2, after: /^(?!config\b)/ }],
  ['site', { minChars: 3 }],
  ['tunnel', { minChars: 2 }],
  ['tunnels', { minChars: 2 }],
  ['unsilence', { minChars: 3 }],
  ['vrrp', { minChars: 2 }],
]

/** @param before the preceding words of the command, with their abbreviations expanded */
export function isAbbreviation(typed: string, keyword: string, before: readonly string[]): boolean {
  if (typed === '' || !keyword.startsWith(typed)) return false
  return LIMITS.every(
    ([word, { minChars, after }]) =>
      word !== keyword || typed.length >= minChars || after?.test(before.join(' ')) === false,
  )
}
