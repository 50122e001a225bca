/** Tells the names in a command from its keywords, so that a route map called `auth` hides nothing. */

import { introducesSecret } from '../../tables/host/config-secrets.ts'

const toWords = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

/** The next word is always a name. A pair of keywords is joined by a plus. */
const ALWAYS_NAMED = toWords(`route-map sub-route-map attribute-map prefix-list prefix-list-filter access-list
  access-group access-class traffic-filter community-list extcommunity-list addrgroup portgroup neighbor vrf
  use-vrf source-vrf peer-group peer-policy peer-session peer-filter class-map policy-map service-policy
  traffic-policy nexthop-group event-handler port-profile policy-statement routing-instances vlan-aware-bundle
  term access-list+standard community-list+standard community-list+expanded community-list+regexp vrf+instance
  vrf+context vrf+member peer+group template+peer inherit+peer monitor+session bgp+group username`)
/** The next word is a name, unless it could be a keyword. */
const OFTEN_NAMED = toWords(`name group profile policy class pool list filter map view role user
  interface instance session server host template daemon applet tracker track exporter record monitor sampler
  zone application segment unit domain region standard expanded regexp match-any match-all input output import
  export prefix address port l4-port isis ospf eigrp rip pbr qos queuing radius tacacs+ ldap vlans trustpoint`)
/** As in `ssl-profile` and `path-group`. */
const NAMED_COMPOUND = /-(profile|policy|group|map|list|set|name|filter|template)$/
/** Free text, SNMP and URLs, in which a keyword proves nothing. */
const END_OF_NAMES = /^(?:description$|remark$|comment$|snmp|[!#"]|\/\*)|@|:\//
const COMMAND_PREFIX = /^(no|ip|ipv6|mac|route|logging)$/

/** Returns the words up to the last name that comes before any secret. */
export function findNamedStart(text: string): string {
  const words = text.split(' ')
  let count = 0
  for (const [i, word] of words.entries()) {
    const before = words[i - 2] ?? ''
    const keyword = words[i - 1] ?? ''
    const isPair = ALWAYS_NAMED.has(`${before}+${keyword}`)
    const isFixed = isPair || ALWAYS_NAMED.has(keyword)
    const mayBeName =
      (isFixed || OFTEN_NAMED.has(keyword) || NAMED_COMPOUND.test(keyword)) && /^[\w.-]+$/.test(word)
    if (END_OF_NAMES.test(word) || introducesSecret(word)) {
      // Further into a command, the keyword may itself be a name, as in `neighbor vrf password`.
      const isCertain =
        words.slice(0, i - (isPair ? 2 : 1)).every((one) => COMMAND_PREFIX.test(one)) ||
        ((isPair || count !== i) && !/password|key|secret|md5/.test(word))
      // A device prints its keywords in lower case, but a script need not.
      const isCapitalized = /[A-Z]/.test(word) && (isFixed || !/^(passw\w*|pwd?|token|secret)$/i.test(word))
      if (!mayBeName || !(isCapitalized || (isFixed && isCertain))) break
    }
    if (mayBeName) count = i + 1
  }
  return words.slice(0, count).join(' ')
}
