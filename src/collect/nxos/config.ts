/** The running configuration, and the masking of its secrets. */

import { MASK } from '../../tables/host/config-secrets.ts'
import {
  type ConfigSection,
  findSetting,
  type MaskRules,
  maskConfigLine,
  parseIndentedConfig,
  splitForMasking,
} from '../vendors/config.ts'
import type { NxosOutputs } from './commands.ts'

/** Every configuration has a version, so any other text is a message. */
export const parseConfig = (output: unknown): ConfigSection | undefined =>
  typeof output === 'string' && /^version \d/m.test(output) ? parseIndentedConfig(output) : undefined

/** Like findSections, but joins the parts of a section that is opened more than once. */
export function joinSections(parent: ConfigSection | undefined, pattern: RegExp): Map<string, ConfigSection> {
  const sections = new Map<string, ConfigSection>()
  for (const { text, children } of parent?.children ?? []) {
    const name = pattern.exec(text)?.[1]
    if (name) sections.set(name, { text, children: [...(sections.get(name)?.children ?? []), ...children] })
  }
  return sections
}

/** A feature that is off has no commands. Only the configuration tells that from a silent device. */
export function isAbsentFromConfig(outputs: NxosOutputs, pattern: RegExp): boolean {
  const config = parseConfig(outputs.config)
  return config !== undefined && findSetting(config, pattern) === undefined
}

const RULES: MaskRules = {
  beforeSecret: [
    /^username \S+ (?:(?:role|expire|priv-lvl) \S+ )*(?:password|sshkey|keypair) /,
    /^snmp-server (?:community|mib community-map) /,
    /^snmp-server host \S+ (?!(?:use-vrf|filter-vrf|source-interface) \S+$)(?:informs |traps )?(?:version (?:1|2c|3 \S+) )?/,
    /^snmp-server user \S+ (?:\S+ )*?(?:auth|priv) /,
    /^(?:(?:radius|tacacs)-server|ldap-server) (?:\S+ )*?(?:key|password) /,
    /^rmon event \d+ (?:log )?trap /,
    /^ntp authentication-key \d+ \S+ /,
    /^(?:ip ospf )?message-digest-key \d+ \S+ /,
    /^(?:ospfv3 |area \S+ )?(?:authentication|encryption) ipsec spi \d+ /,
    /^(?:key-string|key-octet-string|sap pmk|cts device-id \S+ password|ip msdp password \S+) /,
    /^(?:ip pim hello-authentication ah-md5|bfd (?:ipv[46] )?authentication \S+ key-?id \d+) /i,
    /^(?:ip|ipv6) lisp (?:\S+ )*?(?:key|authentication-key) /,
    /^(?:fcsp dhchap|mpls ldp neighbor) (?:\S+ )*?password /,
    /^crypto ca (?:import|export) \S+ pkcs12 \S+ /,
    // Commands and scripts take secrets in arguments of any name.
    /^(?:cli alias name \S+|cli var name \S+|event manager environment \S+|action \S+ cli) /,
  ],
  publicStarts: [
    /^aaa (?:authentication (?:login|dot1x)|authorization|accounting) .*/,
    /^(?:no )?password (?:strength-check|secure-mode|prompt username)$/,
    /^(?:ip ospf |area \S+ )authentication(?: message-digest| null)?$/,
    /^(?:ntp trusted-key \d+|ntp (?:server|peer) .* key \d+.*)$/,
    /^(?:ip|ipv6|mac) (?:(?:port )?(?:access-group|traffic-filter) \S+(?: in| out)?|prefix-list \S+ seq .*)$/,
    /^(?:route-map|vrf(?: context| member)?|template peer|inherit (?:peer|port-profile)|vlan filter) \S+/,
    /^(?:key chain \S+(?: macsec)?|key \d{1,5}|logging level \S+ \d)$/,
    /^(?:ip ospf |isis )?authentication (?:md5 )?key-chain \S+(?: level-[12])?$/,
    /^(?:hostname|switchname|vdc|Local Port id:|System Name:) \S+/,
  ],
}

/** Hashes and the reversible types 3, 6 and 7, in a command that is unknown here. */
const ENCODED_SECRET = /(?<= )(?:[37] [\da-f]{16,}\b|6 [\w+/]{20,}|\$\w{1,2}\$).*/i
/** The text runs to the next occurrence of its first character. */
const BANNER = /^(\s*banner \S+ )(\S)(.*)/
/** A scheduler job keeps its commands as they were typed. */
const JOB_START = /^scheduler job name /

export function maskNxosSecrets(text: string): string {
  let isInBlock: ((line: string) => boolean) | undefined
  const lines = splitForMasking(text).flatMap((line) => {
    if (isInBlock) {
      if (!isInBlock(line)) isInBlock = undefined
      return []
    }
    const [, start, delimiter = '', rest = ''] = BANNER.exec(line) ?? []
    if (start) {
      if (!rest.includes(delimiter)) isInBlock = (next) => !next.includes(delimiter)
      return start + MASK
    }
    if (!JOB_START.test(line)) return maskConfigLine(line, RULES).replace(ENCODED_SECRET, MASK)
    isInBlock = (next) => next.trim() !== 'end-job'
    return `${line.trimEnd()} ${MASK}`
  })
  return lines.join('\n')
}
