/** The ranking of search results, as options of MiniSearch. */

/**
 * The first match gives the weight of a page. The generated references and the changelog repeat every term.
 * @type {readonly (readonly [RegExp, number])[]}
 */
const PAGE_WEIGHTS = [
  [/\/tasks\//, 1.5],
  [/\/reference\/(cli|configuration|error-codes|metrics|rest-api|tables)#/, 0.25],
  [/\/(development\/|changelog#|performance#|docs\/#)/, 0.2],
]

const STOP_WORDS = new Set('a an and can do does how i in is it my of on the t to was what why'.split(' '))

/** Words that operators type, with those that the manual uses. */
const SYNONYMS = new Map(
  Object.entries({
    acl: ['acls'],
    sso: ['sign'],
    oidc: ['openid'],
    upgrade: ['upgrading'],
    agentless: ['polled'],
    ssl: ['tls'],
    unreachable: ['reach'],
  }),
)

/**
 * The section that answers a term which many pages use, often in their headings.
 * @type {ReadonlyMap<string, string>}
 */
const MAIN_SECTIONS = new Map(
  Object.entries({
    host: '/first-network#3-add-a-host-or-a-switch',
    install: '/install#install-a-telemetry-server',
    ubuntu: '/install#requirements',
    acls: '/trace#packet-filters-and-nat',
  }),
)
const MAIN_SECTION_WEIGHT = 4

export const SEARCH_OPTIONS = {
  // A short term is usually an abbreviation, in which one letter matters: snmp, smtp.
  fuzzy: (/** @type {string} */ term) => (term.length > 5 ? 0.2 : false),
  processTerm(/** @type {string} */ word) {
    const term = word.toLowerCase()
    return STOP_WORDS.has(term) ? null : [term, ...(SYNONYMS.get(term) ?? [])]
  },
  /** @type {(id: string, term: string, section: { title: string, titles: string[] }) => number} */
  boostDocument(id, term, { title, titles }) {
    const main = MAIN_SECTIONS.get(term)
    if (main !== undefined && id.endsWith(main)) return MAIN_SECTION_WEIGHT
    const weight = PAGE_WEIGHTS.find(([pattern]) => pattern.test(id))?.[1] ?? 1
    const namesPage = titles.length === 0 && title.toLowerCase().includes(term)
    return namesPage ? Math.max(weight, 0.5) * 2 : weight
  },
}
