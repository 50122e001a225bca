import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { fastify } from 'fastify'
import { AuditRecorder } from '../../src/access/audit/recorder.ts'
import { registerConfigurationRoutes } from '../../src/admin/settings/apply.ts'
import { registerBlueprintRoutes } from '../../src/admin/settings/blueprint/handlers.ts'
import { registerLabelRoutes } from '../../src/admin/settings/labels/handlers.ts'
import { registerThresholdRoutes } from '../../src/admin/settings/thresholds/handlers.ts'
import { createLog } from '../../src/base/platform/log.ts'
import { errorToProblem } from '../../src/protocol/messages/error-http.ts'
import { applySettingEdit } from '../../src/store/settings/write.ts'
import type { ThresholdStore } from './threshold-store.ts'

/** Serves `export`, `apply` and some commands as another server of the store's fake cluster would. */
export async function createConfigurationApi({ handle, paths, deps }: ThresholdStore) {
  await handle.redis.hset(handle.keys.cluster, 'id', 'test')
  const log = createLog('test', 'error')
  const audit = new AuditRecorder({
    self: '10.0.0.5',
    spoolPath: join(paths.root, `${randomUUID()}.json`),
    write: (entries) => applySettingEdit(handle.redis, 1, 'audit', { do: 'append', entries }),
    log,
  })
  const own = { ...deps, controller: { ...deps.controller }, peers: { ...deps.peers }, paths, audit, log }
  const api = fastify()
  api.setErrorHandler(async (error, _request, reply) => reply.send(errorToProblem(error)))
  const modules = [registerConfigurationRoutes, registerBlueprintRoutes, registerLabelRoutes]
  for (const register of [...modules, registerThresholdRoutes]) register(api, own)
  return {
    peers: own.peers,
    post: (url: string, body: object) => api.inject({ method: 'POST', url, body }),
  }
}

export type ConfigurationApi = Awaited<ReturnType<typeof createConfigurationApi>>
