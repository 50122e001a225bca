/** The reasons that a site has no usable answer, with the words that follow its name in a message. */
export const SITE_FAILURES = {
  unreachable: 'does not answer',
  'wrong-certificate': 'presented another certificate than the pinned one',
  'token-refused': 'refused the token',
  unsupported: 'runs an older release, which does not have this query',
  rejected: 'rejected the query',
  invalid: 'gave an invalid or incomplete answer',
  'too-large': 'gave an answer that is too large',
} as const

export type SiteFailureKind = keyof typeof SITE_FAILURES

export const SITE_FAILURE_KINDS = Object.keys(SITE_FAILURES) as SiteFailureKind[]

/** An entry of `sites` in a JSON result. */
export interface SiteStatus {
  readonly site: string
  readonly local: boolean
  /** `no-match`: the site does not have the host or other name that the query selects. */
  readonly state: 'answered' | 'no-match' | SiteFailureKind
  /** The server that answered or, if none did, the one that is tried first. Null for this cluster. */
  readonly server: string | null
  readonly problem?: string
  /** The keys of the site's own result that are not lists, such as `verdict` and `count`. */
  readonly result?: Readonly<Record<string, unknown>>
}
