import { formatAge } from '../../text/format/duration.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { commandResults } from '../messages/command-results.ts'
import { ApiError, apiErrors } from '../messages/errors.ts'
import {
  type NamedSettingDefinition,
  type NamedSettingRecord,
  namedRecordSchema,
  SETTING_NAME_PATTERN,
} from './named-setting.ts'

/** The stored metadata of a REST API token. The token itself is never stored. */
export type ApiToken = NamedSettingRecord

export const apiTokenSetting: NamedSettingDefinition<ApiToken> = {
  noun: 'api-token',
  key: 'tokens',
  peer: { add: 'add', delete: 'del', property: 'token' },
  schema: namedRecordSchema,
  maxRecords: 100,
  readAccess: 'everyone',
  hasToken: true,
  codes: { taken: 'token-taken', full: 'many-tokens', unknown: 'no-token', deleted: 'api-token-deleted' },
  parseRequest(base) {
    if (!SETTING_NAME_PATTERN.test(base.name)) throw new ApiError(apiErrors.create('bad-token-name'))
    return base
  },
  describeAdded: ({ name }, token) => commandResults.create('api-token-made', { name, token }),
  compare: (a, b) => naturalCompare(a.name, b.name),
  toJson: ({ name, created, by }) => ({ name, created: created / 1000, by }),
  columns: [
    { header: 'Name', cell: ({ name }) => name },
    { header: 'Made', cell: ({ created }, now) => `${formatAge(now - created)} ago` },
    { header: 'By', cell: ({ by }) => by },
  ],
  emptyText: 'No API tokens are configured. To create one, run: netq config ts add api-token <name>',
}
