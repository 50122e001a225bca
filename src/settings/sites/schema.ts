import { z } from 'zod'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { API_TOKEN_PATTERN } from '../../base/text/net/api-token.ts'
import { FINGERPRINT_PATTERN, shortenFingerprint } from '../../base/text/net/fingerprint.ts'
import { ipSchema } from '../../protocol/values/schemas.ts'
import {
  type NamedSettingRecord,
  type NamedSettingView,
  namedRecordSchema,
} from '../framework/named-setting.ts'
import { siteRoutes } from './routes.ts'
import { LOCAL_SITE } from './site-query.ts'

export interface SiteServer {
  readonly address: string
  /** The SHA-256 of the server's identity, which signs its service certificates and outlives them. */
  readonly fingerprint: string
}

export interface SiteAccess {
  readonly servers: readonly SiteServer[]
  /** An API token of that cluster. It is sent to its pinned servers, and never shown. */
  readonly token: string
}

export interface Site extends NamedSettingRecord {
  /** Absent in the record that names this cluster. */
  readonly access?: SiteAccess
}

const serverSchema = z.object({ address: ipSchema, fingerprint: z.string().regex(FINGERPRINT_PATTERN) })
const accessSchema = z.object({
  servers: z.array(serverSchema).min(1).max(3).readonly(),
  token: z.string().regex(API_TOKEN_PATTERN),
})

const formatPins = ({ access }: Site) =>
  access?.servers.map(({ fingerprint }) => shortenFingerprint(fingerprint)).join(',') ?? '-'

export const siteSetting: NamedSettingView<Site> = {
  noun: 'site',
  key: 'sites',
  restore: 'never',
  schema: namedRecordSchema.extend({ access: z.exactOptional(accessSchema) }),
  maxRecords: 100,
  routes: siteRoutes,
  codes: { taken: 'site-taken', full: 'many-sites', unknown: 'no-site', deleted: 'site-deleted' },
  compare: (a, b) => Number(!!a.access) - Number(!!b.access) || naturalCompare(a.name, b.name),
  toJson: ({ name, access, created, by }) => ({
    name,
    local: !access,
    servers: access?.servers ?? [],
    created: created / 1000,
    by,
  }),
  columns: [
    { header: 'Name', cell: ({ name }) => name },
    {
      header: 'Servers',
      cell: ({ access }) => access?.servers.map(({ address }) => address).join(',') ?? 'this cluster',
    },
    { header: 'By', cell: ({ by }) => by },
    { header: 'Fingerprints', cell: formatPins },
  ],
  emptyText: 'No sites are configured. To add one, run: netq add site <name> server <addresses>',
}

/** Lists the sites that a query can name, with this cluster first, whether or not it has a name. */
export function withLocalSite(stored: readonly Site[]): Pick<Site, 'name' | 'access'>[] {
  return [
    stored.find(({ access }) => !access) ?? { name: LOCAL_SITE },
    ...stored.filter(({ access }) => access),
  ]
}
