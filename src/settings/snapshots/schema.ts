import { z } from 'zod'
import { formatAge } from '../../base/text/format/duration.ts'
import { formatIsoSeconds, isSnapshotName } from '../../base/text/parse/time.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import {
  type NamedSettingDefinition,
  type NamedSettingRecord,
  namedRecordSchema,
} from '../framework/named-setting.ts'
import { snapshotRoutes } from '../record-routes.ts'

/** A point in time that an operator has named. */
export interface NamedSnapshot extends NamedSettingRecord {
  /** In epoch milliseconds. */
  readonly time: number
}

export const snapshotSetting: NamedSettingDefinition<NamedSnapshot> = {
  noun: 'snapshot',
  key: 'snapshots',
  jsonKey: 'moments',
  restore: 'adopt',
  schema: namedRecordSchema.extend({ time: z.int() }),
  maxRecords: 100,
  routes: snapshotRoutes,
  codes: { taken: 'moment-taken', full: 'many-moments', unknown: 'no-moment', deleted: 'moment-deleted' },
  parseRequest(base, { time = base.created }: { time?: unknown }) {
    if (!isSnapshotName(base.name)) throw new ApiError(apiErrors.create('bad-moment-name'))
    if (!Number.isInteger(time)) {
      const problem = 'The snapshot time must be a whole number of milliseconds since the epoch'
      throw new ApiError(apiErrors.create('bad-moment', { problem }))
    }
    if (Number(time) > base.created) throw new ApiError(apiErrors.create('bad-moment'))
    return { ...base, time: Number(time) }
  },
  describeAdded: ({ name, time }) => commandResults.create('moment-named', { name, time }),
  compare: (a, b) => a.time - b.time,
  toJson: ({ name, time, created, by }) => ({ name, time: time / 1000, created: created / 1000, by }),
  columns: [
    { header: 'Name', cell: ({ name }) => name },
    { header: 'Time', cell: ({ time }) => formatIsoSeconds(time) },
    { header: 'That Is', cell: ({ time }, now) => `${formatAge(now - time)} ago` },
    { header: 'By', cell: ({ by }) => by },
  ],
  emptyText: 'No snapshots exist. To create one, run: netq add snapshot <name>',
}
