import { isIP } from 'node:net'

const MAC = /^[\da-f]{2}(:[\da-f]{2}){5}$/i

const COLONS = /(?:[\da-f]{1,4}:|:)(?:[\da-f]{0,4}:)*(?:[\da-f]{1,4}(?:\.\d{1,3}){0,3}|(?<=::))/
const DOTS = /\d{1,3}(?:\.\d{1,3}){3}/
/** A zone and the length of a prefix belong to the address before them. */
const MORE = /(?:%[\w.-]*\w)?(?:\/\d{1,3})?/
/** What may be an address, and is no part of a name or a longer number. */
const MAYBE = new RegExp(`(?<![\\w.-])(${COLONS.source}|${DOTS.source})${MORE.source}(?!\\w|\\.\\w)`, 'gi')

/**
 * The text with `(name)` behind each IP and MAC address that has one, and else to the letter as it was.
 * @param nameOf is asked with the address alone, as it is written there
 */
export function annotateAddresses(text: string, nameOf: (address: string) => string | undefined): string {
  return text.replace(MAYBE, (found: string, address: string) => {
    const name = isIP(address) !== 0 || MAC.test(address) ? nameOf(address) : undefined
    return name === undefined ? found : `${found} (${name})`
  })
}
