/** The running configuration, and the masking of its secrets. */

import { MASK } from '../../tables/host/config-secrets.ts'
import {
  type ConfigSection,
  type MaskRules,
  maskConfigLine,
  parseIndentedConfig,
  splitForMasking,
} from '../vendors/config.ts'

export const parseConfig = (output: unknown): ConfigSection | undefined =>
  typeof output === 'string' && output.trim() !== '' ? parseIndentedConfig(output) : undefined

const RULES: MaskRules = {
  beforeSecret: [
    /^username \S+ (?:(?:privilege|role|shell) \S+ )*(?:secret|ssh-?key) /,
    /^snmp-server community /,
    /^snmp-server host \S+ (?:vrf \S+ )?(?:informs |traps )?(?:version (?:1|2c|3 \S+) )?/,
    /^snmp-server user \S+ \S+ (?:remote \S+ (?:udp-port \d+ )?)?v3 /,
    /^ntp authentication-key \d+ \S+ /,
    /^ip ospf message-digest-key \d+ \S+ /,
    /^(?:ospfv3 (?:ipv[46] )?|ipv6 ospf |area \S+ )?(?:authentication|encryption) ipsec spi \d+ /,
    /^(?:isis )?authentication key-id \d+ algorithm \S+ (?:rfc-5310 )?key /,
    // A MACsec key follows its name, and a shared secret its number.
    /^(?:key|secret) [\da-f]+ (?=(?:0|7|8a) )/i,
    /^(?:license|service unsupported-transceiver) \S+ /,
    // Programs take secrets in arguments of any name.
    /^exec \S+ /,
    /^option \S+ value /,
    /^environment (?=\S+=)/,
    /^(?:action bash|alias \S+|schedule \S+|\d+ bash) /,
  ],
  publicStarts: [
    /^aaa (?:authentication (?:login|enable|dot1x|policy)|authorization|accounting) .*/,
    /^(?:ip ospf authentication(?: message-digest)?|(?:isis )?authentication mode .*)$/,
    /^(?:dot1x )?(?:eapol |mac based )?authentication (?:failure|delay|hold|host-mode|protocol) .*/,
    /^(?:session shared-secret profile \S+|snmp-server group .*)$/,
    /^(?:ntp trusted-key [\d,-]+|ntp server .* key \d+)$/,
    /^(?:ip|ipv6|mac) (?:access-group \S+ (?:in|out)|prefix-list \S+ seq .*)$/,
    /^(?:neighbor \S+ )?route-map \S+/,
    /^(?:neighbor|(?:vxlan |ip route |ipv6 route )?vrf|vlan-aware-bundle) \S+/,
  ],
}

/** Free text and scripts, which end with a line `EOF`. */
const TEXT_BLOCK_START = /^\s*(?:banner \S+|action bash)\s*$/
/** Hashes and the reversible types 7 and 8a, in a command that is unknown here. */
const ENCODED_SECRET = /(?<= )(?:7 \d\d[\dA-F]{6,}\b|7 [\w+/]{10,}=|(?:8a )?\$\w{1,2}\$).*/
/** EOS also takes a URL with one slash or none. */
const SHORT_URL_LOGIN = /(?<= (?:s?ftp|scp|https?):\/?)[^\s/:]+:\S*@.*/

export function maskEosSecrets(text: string): string {
  let isInBlock = false
  const lines = splitForMasking(text).flatMap((line) => {
    if (isInBlock) {
      isInBlock = line.trim() !== 'EOF'
      return []
    }
    isInBlock = TEXT_BLOCK_START.test(line)
    if (isInBlock) return `${line.trimEnd()} ${MASK}`
    return maskConfigLine(line, RULES).replace(ENCODED_SECRET, MASK).replace(SHORT_URL_LOGIN, MASK)
  })
  return lines.join('\n')
}
