/**
 * Keywords that a later release added where an earlier one took a name. They are not reserved: if a command
 * line has no meaning with the keyword, the word is a name again, as in `netq add show bgp`.
 */

/** Each pattern selects usage lines. */
const LATE_KEYWORDS: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^\[<hostname>\] /, ['ack', 'add', 'del', 'unack']],
  [/^\[<hostname>\] /, ['mcp']],
  [/^\[<hostname>\] /, ['apply', 'export', 'setup', 'status', 'test']],
  [/^add devices? /, ['jump', 'jump-credential']],
  [/^add credential /, ['enable']],
  [/^\[<hostname>\] /, ['accept', 'change', 'close', 'silence', 'unsilence']],
  [/^\[<hostname>\] /, ['check', 'decommission', 'example', 'query', 'record', 'resolve', 'trace']],
  [/\bshow interfaces type /, ['dummy', 'geneve', 'gre', 'veth', 'wireguard']],
  [/\bshow interfaces physical /, ['module', 'peer']],
  [/\bshow macs /, ['egress-port']],
  [/\bshow bgp /, ['state', 'established', 'failed', 'shutdown']],
  [/\bshow changes /, ['config', 'filter', 'forwarding', 'probe']],
  [/\bshow events /, ['absolute', 'alert', 'isis', 'rip', 'severity', 'tunnel', 'vrrp']],
  [/\bshow impact /, ['links', 'nodes']],
  [/\bshow sensors /, ['regulator']],
  [/\bshow validation/, ['type']],
  [/\bdiff /, ['aging', 'config', 'exclude', 'filter', 'forwarding', 'probe']],
  [/\b(show changes|diff) /, ['isis', 'rip', 'tunnel', 'vrrp', 'wireguard']],
  [/\bcheck /, ['exclude', 'explain', 'junit']],
  [/\btrace /, ['port', 'protocol', 'size', 'source-port', 'strict']],
  [/\btrace .* from /, ['and', 'between']],
  [/\bquery /, ['raw']],
  [/^config ts add api-token /, ['expires', 'scope']],
  [/^config ts add notifier /, ['ca', 'corrections']],
  [/^config ts add notifier silence /, ['until']],
  [/\bsilence /, ['weekly']],
  [/^config ts del notifier /, ['alertmanager']],
]

export const isLateKeyword = (usage: string, word: string): boolean =>
  LATE_KEYWORDS.some(([pattern, words]) => words.includes(word) && pattern.test(usage))
