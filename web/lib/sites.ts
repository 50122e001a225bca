import { formatEndpoint } from '../../src/base/text/net/endpoint.ts'
import { CONSOLE_PORT } from '../../src/protocol/console/console-api.ts'
import { SITE_FAILURES, type SiteStatus } from '../../src/protocol/values/site-failures.ts'
import type { ApiResponse } from './api-rows.ts'

/** The response to a query with the parameter `site`. */
export interface SitesResponse extends ApiResponse {
  readonly sites: readonly SiteStatus[]
}

/** Says why a site gave no answer. Returns undefined if it gave one. */
export function describeSiteFailure({ site, state, problem }: SiteStatus): string | undefined {
  if (state === 'answered' || state === 'no-match') return undefined
  return `Site ${site} ${SITE_FAILURES[state]} (${problem}).`
}

/** Rebuilds the response that one site gave. Throws if it gave none. */
export function extractSiteResponse<T extends ApiResponse>(response: SitesResponse, name: string): T {
  const { sites, notes = [], ...rest } = response
  const status = sites.find(({ site }) => site === name)
  const failure = status ? describeSiteFailure(status) : `Site ${name} is not configured.`
  if (failure) throw new Error(failure)
  const lists = Object.entries(rest).flatMap(([key, rows]) =>
    Array.isArray(rows) ? [[key, rows.filter(({ site }) => site === name)]] : [],
  )
  const ownNotes = notes
    .filter(({ facts }) => facts?.site === name)
    .map((note) => ({ ...note, sentence: note.sentence.slice(`${name}: `.length) }))
  return { ...Object.fromEntries(lists), ...status!.result, notes: ownNotes }
}

/** Returns the origin of a site's console, or undefined for this cluster. */
export const getConsoleOrigin = ({ server }: SiteStatus): string | undefined =>
  server === null ? undefined : `https://${formatEndpoint(server, CONSOLE_PORT)}`
