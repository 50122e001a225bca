const VIEW_WORD =
  /^(all|sum(m|mary)?|br(i|ief)?|terse|det(ails?)?|extensive|status|desc(riptions?)?|nei(gh(bou?rs?)?)?|peers?|sessions?|interfaces?|list|table)$/

/** True for a word that selects a view in other CLIs, as in `show bgp summary`. */
export const isViewWord = (word: string): boolean => VIEW_WORD.test(word.toLowerCase())

/** Arguments that follow the command without a keyword, and so take any word for a name. */
export const POSITIONAL_NAMES = [
  ...['remote-interface', 'remote-physical-interface', 'physical-port'],
  ...['bgp-session', 'bfd-peer', 'probe-target', 'name'],
]
