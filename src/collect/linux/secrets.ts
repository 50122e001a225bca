import { introducesSecret, MASK, maskText } from '../../tables/host/config-secrets.ts'

/** FRR commands that have such a word but no secret. Some open a section, which must keep its name. */
const PUBLIC_COMMANDS = [
  /^(key chain \S+|key \d+|(ip ospf|area \S+) authentication( message-digest| null)?)$/,
  /^(ip (ospf|rip|eigrp)|ipv6 ospf6) authentication key-?chain \S+$/,
  /^ip rip authentication mode (text|md5( auth-length \S+)?)$/,
  /^(ip|ipv6) prefix-list \S+ seq .*$/,
  /^match ((large-|ext)?community|peer|src-peer|source-vrf) \S+( exact-match| any)?$/,
]
/** FRR commands up to their secret. The words before it tell one line from another. */
const COMMANDS_WITH_SECRET = [
  /^(ip ospf|area \S+ virtual-link \S+) message-digest-key \d+ md5 /,
  /^ip rip authentication string /,
  /^ipv6 ospf6 authentication key-id \d+ hash-algo \S+ key /,
  /^((isis|openfabric) password|area-password|domain-password) (clear|md5) /,
]
/** The word after one of these is a name that the operator chose, such as that of the route map `PASS`. */
const NAME_KEYWORDS: ReadonlySet<string> = new Set(
  `route-map prefix-list access-list filter-list distribute-list community-list standard expanded neighbor
  peer-group interface vrf view hostname call profile table-map unsuppress-map advertise-map exist-map
  non-exist-map access-class address next-hop as-path comm-list pbr-map nexthop-group large-comm-list
  extended-comm-list nexthop-vrf`.split(/\s+/),
)
/** Pairs of those keywords, in which only the second has a name. */
const KEYWORD_PAIR =
  /(^| )(community-list (standard|expanded)|as-path access-list|(address|next-hop) prefix-list|import vrf route-map|\S+ interface peer-group)$/
/** Anything may follow these. */
const TEXT_KEYWORDS: readonly string[] = ['description', 'remark', 'banner', 'message']
/** The SSH form of an RPKI cache has a user name and the paths of keys. */
const RPKI_SSH_ARGUMENTS =
  /^(rpki cache (?:ssh )?(?!tcp )\S+ \d+ )(?!source |preference ).*?(?= preference |$)/

export function maskFrrLine(line: string): string {
  if (PUBLIC_COMMANDS.some((command) => command.test(line))) return line
  const known = COMMANDS_WITH_SECRET.map((command) => command.exec(line)?.[0]).find(Boolean)
  if (known) return known + MASK
  const words = line.replace(RPKI_SSH_ARGUMENTS, `$1${MASK}`).split(' ')
  // Everything up to the last name is public, unless free text or a secret has begun before it.
  let publicCount = 0
  for (let i = 0; i < words.length && !TEXT_KEYWORDS.includes(words[i]!); i++) {
    if (words[i]!.startsWith('snmp') || introducesSecret(words[i]!)) break
    const isPair = KEYWORD_PAIR.test(words.slice(Math.max(0, i - 1), i + 2).join(' '))
    if (NAME_KEYWORDS.has(words[i]!) && !isPair) publicCount = ++i + 1
  }
  const rest = words.slice(publicCount)
  return [...words.slice(0, publicCount), ...(rest.length > 0 ? [maskText(rest.join(' '))] : [])].join(' ')
}

/** nft escapes nothing in a comment, which comes last, so the text extends to the last quote. */
const NFT_COMMENT = /(?<=(?:^| )comment ").*(?=")/s
/** How nft prints the string match of an iptables-nft rule. */
const NFT_STRING_MATCH = /(?<=STRING match +!? ?)".*"(?= ALGO )/s

/** A filter rule can hold a secret only in free text, or in the payload that it matches. */
export function maskFilterRule(rule: string): string {
  return rule
    .replace(NFT_COMMENT, maskText)
    .replace(NFT_STRING_MATCH, MASK)
    .replace(/(--(?:\S*secret|(?:hex-)?string) )("(?:\\.|[^"\\])*"|\S+)/g, `$1${MASK}`)
    .replace(/"((?:\\.|[^"\\])*)"/g, (_, text: string) => `"${maskText(text)}"`)
    .replace(/(?<=--comment )[^"\s]+/g, maskText)
}
