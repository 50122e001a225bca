import { isIP } from 'node:net'

const MAC_PATTERN = /^[\da-f]{2}(:[\da-f]{2}){5}$/i

const IPV6_OR_MAC_PATTERN = /(?:[\da-f]{1,4}:|:)(?:[\da-f]{0,4}:)*(?:[\da-f]{1,4}(?:\.\d{1,3}){0,3}|(?<=::))/
const IPV4_PATTERN = /\d{1,3}(?:\.\d{1,3}){3}/
/** A zone and a prefix length are part of the preceding address. */
const SUFFIX_PATTERN = /(?:%[\w.-]*\w)?(?:\/\d{1,3})?/
/** Matches text that looks like an address and is not part of a name or a longer number. */
const CANDIDATE_PATTERN = new RegExp(
  `(?<![\\w.-])(${IPV6_OR_MAC_PATTERN.source}|${IPV4_PATTERN.source})${SUFFIX_PATTERN.source}(?!\\w|\\.\\w)`,
  'gi',
)

/**
 * Appends `(name)` to each IP or MAC address that has a name, and leaves all other text unchanged.
 * @param lookUpName receives the address as written, without zone or prefix length
 */
export function annotateAddresses(text: string, lookUpName: (address: string) => string | undefined): string {
  return text.replace(CANDIDATE_PATTERN, (match: string, address: string) => {
    const name = isIP(address) !== 0 || MAC_PATTERN.test(address) ? lookUpName(address) : undefined
    return name === undefined ? match : `${match} (${name})`
  })
}
