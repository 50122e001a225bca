/**
 * A text whose plain (`<`) order is the order in which people count: swp2 before swp10. Made once a name and
 * then compared cheaply, where a collator would cost seconds on 200,000 rows.
 */
export function toNaturalSortKey(text: string): string {
  // A number becomes a 0, its count of digits, then its digits: of two numbers the longer is the larger. By
  // hand: with replace and a function it was a tenth of the time of a screen of 100,000 routes.
  let [key, copiedLength] = ['', 0]
  for (let index = startsWithMac(text) ? MAC_LENGTH : 0; index < text.length; index++) {
    if (!isDigit(text, index)) continue
    const start = index
    let firstNonZero = index
    while (isDigit(text, index + 1)) index++
    while (firstNonZero < index && text[firstNonZero] === '0') firstNonZero++
    const digits = text.slice(firstNonZero, index + 1)
    key += `${text.slice(copiedLength, start)}0${String.fromCharCode(digits.length)}${digits}`
    copiedLength = index + 1
  }
  return copiedLength === 0 ? text : key + text.slice(copiedLength)
}

/** Letters of a MAC address, the digits of which are no numbers: 12:... stands before 4a:... */
const MAC_LENGTH = 17

function startsWithMac(text: string): boolean {
  const endsAtBoundary = text.length === MAC_LENGTH || text[MAC_LENGTH] === ' '
  return endsAtBoundary && [2, 5, 8, 11, 14].every((index) => text[index] === ':')
}

function isDigit(text: string, index: number): boolean {
  const code = text.charCodeAt(index)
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
