/**
 * Builds a key whose `<` order is natural order (swp2 before swp10). Precomputed keys compare cheaply,
 * whereas a collator would take seconds for 200,000 rows.
 */
export function toNaturalSortKey(text: string): string {
  // Each number is encoded as "0", its digit count, then its digits, so that longer numbers sort later. The
  // loop is hand-written because `replace` with a callback took 10% of the time to render 100,000 routes.
  let key = ''
  let copiedLength = 0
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

/** The digits in a MAC address are not treated as numbers: 12:... sorts before 4a:... */
const MAC_LENGTH = 17

function startsWithMac(text: string): boolean {
  const endsAtBoundary = text.length === MAC_LENGTH || text[MAC_LENGTH] === ' '
  return endsAtBoundary && [2, 5, 8, 11, 14].every((index) => text[index] === ':')
}

function isDigit(text: string, index: number): boolean {
  const code = text.charCodeAt(index)
  return code >= 48 && code <= 57
}

/** Natural-order comparator for short lists. Names that differ only in leading zeros use code unit order. */
export function naturalCompare(a: string, b: string): number {
  return compareStrings(toNaturalSortKey(a), toNaturalSortKey(b)) || compareStrings(a, b)
}

/** Comparator for plain code unit order. */
export function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
