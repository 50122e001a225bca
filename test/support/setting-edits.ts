/** Writes settings to a store as a master without replicas does. */

import type { Redis } from 'ioredis'
import type { MasterForwardDeps } from '../../src/admin/core/forward-to-master.ts'
import type { EditContext } from '../../src/admin/settings/framework/section.ts'
import type { ConfigurationEdit, RecordWrite } from '../../src/settings/configuration-edit.ts'
import { applySettingEdit } from '../../src/store/settings/write.ts'
import type { startStore } from './redis.ts'

export const configure = (redis: Redis, edit: ConfigurationEdit) =>
  applySettingEdit(redis, 1, 'configuration', edit)

export const writeRecords = (redis: Redis, ...records: RecordWrite[]) => configure(redis, { records })

export const setScalar = (redis: Redis, name: string, value: string) =>
  writeRecords(redis, { hash: 'cluster', field: name, text: value })

/** Gives each receiver a cursor, and deletes the others. */
export const setReceivers = (redis: Redis, receivers: string[]) =>
  writeRecords(redis, { hash: 'settings', field: 'text', text: '', receivers })

/** For an edit that reads nothing. */
export const createWriteContext = (redis: Redis): EditContext =>
  ({ write: (edit) => configure(redis, edit) }) as EditContext

/** A server with HA off, whose Redis is the store's. */
export const createSingleServer = ({ admin, secrets }: Awaited<ReturnType<typeof startStore>>) =>
  ({
    self: '10.0.0.5',
    view: async () => ({ self: '10.0.0.5', formed: false, servers: [] }),
    controller: { secrets, report: async () => ({}), wakeUp() {} },
    local: { redis: async () => admin, redisWithLongTimeout: async () => admin },
    flusher: { async commit() {} },
  }) as unknown as MasterForwardDeps
