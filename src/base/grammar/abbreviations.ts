interface AbbreviationLimit {
  readonly minChars: number
  /** Matches the preceding words. If absent, the limit applies everywhere. */
  readonly after?: RegExp
}

/** Keywords whose shorter abbreviations stand for an older keyword: `show p` is `show past`. */
const LIMITS: readonly (readonly [keyword: string, limit: AbbreviationLimit])[] = [
  ['accept', { minChars: 3, after: /^$/ }],
  ['accept', { minChars: 2, after: /^config ts$/ }],
  ['aging', { minChars: 2 }],
  ['alert', { minChars: 2 }],
  ['alert-severity', { minChars: 2 }],
  ['alerts', { minChars: 2 }],
  ['api-integration-key', { minChars: 5, after: /\bpagerduty \S+$/ }],
  ['apply', { minChars: 5 }],
  ['around', { minChars: 2, after: /\bshow (bgp|services(?!.*\b(active|monitored|status)\b).*)$/ }],
  ['audit', { minChars: 2 }],
  ['audit-syslog', { minChars: 2 }],
  ['baseline', { minChars: 2, after: /^(\S+ )?show$/ }],
  ['between', { minChars: 2, after: /\btrace .* from\b/ }],
  ['bfd', { minChars: 2, after: /\bshow$/ }],
  ['blueprint', { minChars: 2, after: /^config ts show$/ }],
  ['certificate', { minChars: 2 }],
  ['change', { minChars: 3, after: /^(?!config$)\S*$/ }],
  ['changes', { minChars: 2, after: /\bshow \S(?!.*\bcount\b)/ }],
  ['channel', { minChars: 2, after: /^del$/ }],
  ['close', { minChars: 3 }],
  ['config', { minChars: 4, after: /\b(changes|retention|diff|limit)\b/ }],
  ['corrections', { minChars: 2 }],
  ['credentials', { minChars: 2 }],
  ['del', { minChars: 3, after: /^(?!config\b)/ }],
  ['devices', { minChars: 2 }],
  ['jump', { minChars: 2 }],
  ['jump-credential', { minChars: 5 }],
  ['test', { minChars: 2, after: /^$/ }],
  ['devices', { minChars: 7, after: /^add$/ }],
  ['dom', { minChars: 3 }],
  ['dom-series', { minChars: 4 }],
  ['exclude', { minChars: 2, after: /^diff\b/ }],
  ['exclude', { minChars: 3, after: /\bcheck all\b/ }],
  ['export', { minChars: 6 }],
  ['from', { minChars: 2, after: /^config ts add notifier silence\b/ }],
  ['impact', { minChars: 2 }],
  ['interface-utilization', { minChars: 11 }],
  ['interface-rates', { minChars: 11 }],
  ['inventory', { minChars: 3, after: /\bshow$/ }],
  ['isis', { minChars: 2 }],
  ['junit', { minChars: 2 }],
  ['labels', { minChars: 2 }],
  ['node-summary', { minChars: 5 }],
  ['outages', { minChars: 2 }],
  ['mcp', { minChars: 3 }],
  ['mlag', { minChars: 2, after: /\bshow$/ }],
  ['module', { minChars: 4, after: /\bphysical\b(?!.*\b(model|vendor)\b)/ }],
  ['peer', { minChars: 2, after: /\bphysical\b(?!.*\b(empty|plugged)\b)/ }],
  ['port', { minChars: 2, after: /\btrace\b/ }],
  ['protocol', { minChars: 3, after: /\btrace\b/ }],
  ['probe', { minChars: 2 }],
  ['probes', { minChars: 2 }],
  ['record', { minChars: 3, after: /^$/ }],
  ['redundancy', { minChars: 3 }],
  ['resource-series', { minChars: 10 }],
  ['retransmissions', { minChars: 4 }],
  ['rip', { minChars: 2 }],
  ['rules', { minChars: 2, after: /\bshow ip(v6)?$/ }],
  ['security', { minChars: 3, after: /^(?!.*\bseverity\b)/ }],
  ['setup', { minChars: 5 }],
  ['silence', { minChars: 2, after: /^(?!config\b)/ }],
  ['site', { minChars: 3 }],
  ['snapshot', { minChars: 2, after: /^config ts \w+$/ }],
  ['sso', { minChars: 2, after: /^config ts (del|show)$/ }],
  ['status', { minChars: 6, after: /^$/ }],
  ['strict', { minChars: 2, after: /\btrace\b/ }],
  ['suppression', { minChars: 2 }],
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
