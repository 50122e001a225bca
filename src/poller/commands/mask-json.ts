import { attempt } from '../../base/attempt.ts'
import { MASK } from '../../tables/host/config-secrets.ts'

const SECRET_KEY_PATTERN =
  /passw|passphrase|secret|psk$|hash$|^key$|^community$|community.?(name|string)|(auth|md5|sha|crypt|priv|shared|simple|digest|cipher|text).*key$|key.?(string|data|value|text)/i
/** A password hash, or the reversible `$9$` of Junos. */
const HASH_PATTERN = /\$(?:\d|sha\d+|2[aby]|y)\$\S+/g
/** BGP's communities have the same key as SNMP's. */
const BGP_COMMUNITY_PATTERN = /^([a-z-]+:)?[\d.]+L?:\d+$/
/** A string with the colon that makes it a key, a number, or a bracket. The last string may be cut off. */
const TOKEN_PATTERN = /"([^"\\]*(?:\\[\s\S][^"\\]*)*)(?:"(\s*:)?|\\?$)|-?\d[\d.eE+-]*|[[\]{}]/g

/**
 * Masks every value below a key that names a secret, and passes the other strings through `maskText`. It
 * edits the text, so that a recording keeps the faults of invalid JSON.
 */
export function maskJsonText(json: string, maskText: (text: string) => string): string {
  /** For each open bracket, whether it is below such a key, and whether the last key in it is one. */
  const levels = [{ isInherited: false, isSecret: false }]
  return json.replace(TOKEN_PATTERN, (token, content: string | undefined, colon: string | undefined) => {
    const level = levels.at(-1)!
    if (token === '[' || token === '{') levels.push({ isInherited: level.isSecret, isSecret: level.isSecret })
    else if (token === ']' || token === '}') levels.length = Math.max(1, levels.length - 1)
    else if (content === undefined) return level.isSecret ? `"${MASK}"` : token
    else {
      const text = decodeString(content)
      if (colon) level.isSecret = level.isInherited || SECRET_KEY_PATTERN.test(text)
      const isSecret = !colon && level.isSecret && text !== '' && !BGP_COMMUNITY_PATTERN.test(text)
      const masked = isSecret ? MASK : maskText(text).replace(HASH_PATTERN, MASK)
      if (masked.trim() !== text.trim()) return JSON.stringify(masked) + (colon ?? '')
    }
    return token
  })
}

function decodeString(content: string): string {
  return attempt(() => (content.includes('\\') ? JSON.parse(`"${content}"`) : content), content)
}
