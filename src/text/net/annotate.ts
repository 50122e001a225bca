import { isIP } from 'node:net'

const MAC_PATTERN = /^[\da-f]{2}(:[\da-f]{2}){5}$/i

const IPV6_OR_MAC_PATTERN = /(?:[\da-f]{1,4}:|:)(?:[\da-f]{0,4}:)*(?:[\da-f]{1,4}(?:\.\d{1,3}){0,3}|(?<=::))/
const IPV4_PATTERN = /\d{1,3}(?:\.\d{1,3}){3}/
/** A zone and the length of a prefix belong to the address before them. */
const SUFFIX_PATTERN = /(?:%[\w.-]*\w)?(?:\/\d{1,3})?/
/** What may be an address, and is no part of a name or a longer number. */
const CANDIDATE_PATTERN = new RegExp(
  `(?<![\\w.-])(${IPV6_OR_MAC_PATTERN.source}|${IPV4_PATTERN.source})${SUFFIX_PATTERN.source}(?!\\w|\\.\\w)`,
  'gi',
)

/**
 * The text with `(name)` behind each IP and MAC address that has one, and else to the letter as it was.
 * @param lookUpName is asked with the address alone, as it is written there
 */
export function annotateAddresses(text: string, lookUpName: (address: string) => string | undefined): string {
  return text.replace(CANDIDATE_PATTERN, (match: string, address: string) => {
    const name = isIP(address) !== 0 || MAC_PATTERN.test(address) ? lookUpName(address) : undefined
    return name === undefined ? match : `${match} (${name})`
  })
}
