/**
 * `nft` prints the matches and targets of iptables-nft with the libraries of the iptables package. If one is
 * missing, nft before 1.0.7 prints nothing in its place, and `XT match conntrack not found` on stderr. A rule
 * that drops invalid packets then reads as one that drops all.
 */

/** A shell command that prints the notes of `$notes` after a listing. */
export const PRINT_EXTENSION_NOTES = `case $notes in *'XT '*) printf '\\n%s\\n' "$notes" ;; esac`

const NOTE = /^XT (match|target) (\S+) not found$/gm
/** The spaces around an omitted extension remain. A string may have any. */
const GAP = /"[^"]*"|(?<=^\t\t| )(?= |$)/g
const isRule = (line: string): boolean => /^\t\t[^\t]/.test(line) && line.includes('counter packets ')

export const hasOmittedExtensions = (listing: string): boolean => listing.search(NOTE) >= 0

/**
 * Writes each omitted extension as later versions of nft do, such as `xt match conntrack`, which makes its
 * rule undecided. The notes are in the order of the gaps.
 */
export function markOmittedExtensions(listing: string): string {
  const notes = [...listing.matchAll(NOTE)]
  if (notes.length === 0) return listing
  const lines = listing.split('\n')
  const gaps = lines.filter(isRule).flatMap((line) => line.match(GAP)?.filter((text) => text === '') ?? [])
  const names = gaps.length === notes.length ? notes.values() : undefined
  const mark = (line: string) =>
    line.replace(GAP, (text, at: number) => {
      if (text !== '') return text
      const [, kind = at === line.length ? 'target' : 'match', name = 'unknown'] = names?.next().value ?? []
      // A comment matches every packet.
      return name === 'comment' ? '' : `xt ${kind} ${name}`
    })
  return lines.map((line) => (isRule(line) ? mark(line) : line)).join('\n')
}
