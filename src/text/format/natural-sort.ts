/**
 * A text whose plain (`<`) order is the order in which people count: swp2 before swp10. Made once a name and
 * then compared cheaply, where a collator would cost seconds on 200,000 rows.
 */
export function toNaturalSortKey(text: string): string {
  // A number becomes a 0, its count of digits, then its digits: of two numbers the longer is the larger. By
  // hand: with replace and a function it was a tenth of the time of a screen of 100,000 routes.
  let [key, copied] = ['', 0]
  for (let at = beginsWithMac(text) ? MAC : 0; at < text.length; at++) {
    if (!isDigit(text, at)) continue
    const begin = at
    let first = at
    while (isDigit(text, at + 1)) at++
    while (first < at && text[first] === '0') first++
    const digits = text.slice(first, at + 1)
    key += `${text.slice(copied, begin)}0${String.fromCharCode(digits.length)}${digits}`
    copied = at + 1
  }
  return copied === 0 ? text : key + text.slice(copied)
}

/** Letters of a MAC address, the digits of which are no numbers: 12:... stands before 4a:... */
const MAC = 17

function beginsWithMac(text: string): boolean {
  const isWhole = text.length === MAC || text[MAC] === ' '
  return isWhole && [2, 5, 8, 11, 14].every((at) => text[at] === ':')
}

function isDigit(text: string, at: number): boolean {
  const code = text.charCodeAt(at)
  return code >= 48 && code <= 57
}

/**
 * For Array.sort on short lists: natural order, with the plain order between names that differ in leading
 * zeros.
 */
export function naturalCompare(a: string, b: string): number {
  return compareStrings(toNaturalSortKey(a), toNaturalSortKey(b)) || compareStrings(a, b)
}

/** Plain code unit order as a sort function gives it. */
export function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
