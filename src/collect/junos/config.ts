/** The configuration, and the masking of its secrets. */

import { MASK } from '../../tables/host/config-secrets.ts'
import {
  type ConfigSection,
  type MaskRules,
  maskConfigLine,
  parseIndentedConfig,
  splitForMasking,
} from '../vendors/config.ts'
import { memoizeLast } from '../vendors/values.ts'

/** Splits a line into its statement and the `;` or `{` after it. A `##` comment may follow. */
const STATEMENT = /^(.*?)((?:;| \{)(?: ##[^"]*)?\r?)?$/s

/** A deactivated statement keeps its `inactive:`, so that no pattern matches it. */
export const parseConfig = memoizeLast((output: unknown): ConfigSection | undefined => {
  if (typeof output !== 'string' || !/(;| \{)\r?$/m.test(output)) return undefined
  const lines = output.split('\n').filter((line) => !/^\s*(\}|\/\*|\{\w)/.test(line))
  return parseIndentedConfig(
    lines.map((line) => STATEMENT.exec(line)![1]!.replace(/^( *)protect: /, '$1')).join('\n'),
  )
})

/** Follows a path of statements. */
export const findSection = (
  section: ConfigSection | undefined,
  ...path: string[]
): ConfigSection | undefined =>
  path.reduce((parent, text) => parent?.children.find((child) => child.text === text), section)

const RULES: MaskRules = {
  beforeSecret: [
    /^(?:inactive: |protect: )*(?:[\w-]+-key|key|psk|cak|ckn|pre-shared-key|community-name|ssh-[\w-]+|ecdsa-[\w-]+) /,
    /^(?:inactive: |protect: )*(?:ascii-text|hexadecimal|certificate|pin|pin-code|key-name|[\w-]+-password-value) /,
    // Free text, and the arguments of scripts.
    /^(?:inactive: |protect: )*(?:message|announcement|arguments) /,
    // The same statements as `set` commands.
    /^(?:set|deactivate) (?:\S+ ){0,12}?(?:snmp (?:\S+ ){0,4}?(?:(?:snmp-)?community|trap-group)|cak|message|announcement|arguments) /,
  ],
  publicStarts: [
    /^authentication-(?:order|type|algorithm|key-chain) .*/,
    /^authorization (?:read-only|read-write|any|none|info|notice|warning|error|critical|alert|emergency)$/,
    /^(?:interface|instance-type|vrf-target|input|output|input-list|output-list|(?:vrf-)?(?:import|export)) .*/,
    /^(?:community \S+ )?members .*/,
  ],
}
/** The name of a trap group is its community. */
const SNMP_RULES: MaskRules = {
  ...RULES,
  beforeSecret: [/^(?:inactive: |protect: )*(?:community|snmp-community|trap-group) /, ...RULES.beforeSecret],
}
/** Hashes, and the reversible `$8$` and `$9$`. */
const ENCODED_SECRET = /"?\$(?:\d|sha\d+|2[aby]|y)\$.*/s

/** These sections would merge without their names. */
const KEY_SECTION = /^\s*(?:key-chain \S+|key \d{1,2}) \{$/

const hasOddQuotes = (line: string) => line.replace(/\\./g, '').split('"').length % 2 === 0

function maskStatement(statement: string, isInSnmp: boolean, isMarked: boolean): string {
  const masked = maskConfigLine(statement, isInSnmp ? SNMP_RULES : RULES).replace(ENCODED_SECRET, MASK)
  if (!isMarked || masked.includes(MASK)) return masked
  return masked.replace(/^(\s*(?:[a-z][\w-]* )?).*/s, `$1${MASK}`)
}

export function maskJunosSecrets(text: string): string {
  let snmpIndent: number | undefined
  let isInSecret = false
  let isInArguments = false
  const lines = splitForMasking(text).flatMap((line) => {
    if (isInSecret) {
      isInSecret = !hasOddQuotes(line)
      return []
    }
    if (KEY_SECTION.test(line)) return line
    const [, statement = '', end = ''] = STATEMENT.exec(line)!
    const indent = line.search(/\S/)
    if (snmpIndent !== undefined && indent >= 0 && indent <= snmpIndent) snmpIndent = undefined
    isInArguments &&= statement.trim() !== '}'
    const isMarked = isInArguments || end.includes('SECRET-DATA')
    const masked = maskStatement(statement, snmpIndent !== undefined, isMarked)
    isInArguments ||= /(^|\s)arguments \{$/.test(line)
    if (/(^|\s)snmp$/.test(statement)) snmpIndent ??= indent
    // A quoted secret may go on in the next lines.
    isInSecret = masked !== statement && hasOddQuotes(line)
    return masked + end
  })
  return lines.join('\n')
}
