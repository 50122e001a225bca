import type { FastifyInstance, FastifyRequest } from 'fastify'
import { z } from 'zod'
import { commandResults } from '../../../contracts/messages/command-results.ts'
import { validateRequest } from '../../../contracts/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import type { Logger } from '../../../platform/log.ts'
import { normalizeHostname } from '../../../text/net/hostname.ts'
import { replyWithCommandResults, writeSetting } from '../core/forward-to-master.ts'
import { requireProtocol } from '../core/require-protocol.ts'
import { type StreamingCommand, streamSteps } from '../core/stream-steps.ts'
import { type NamedSettingRoute, requireSettingName } from '../settings/named-settings.ts'
import { acceptDevice } from './accept-device.ts'
import { prepareAddDevice } from './add-device.ts'
import { registerCredentialRoutes } from './credentials.ts'
import { DeviceAdder, type DeviceDeps } from './device-adder.ts'
import { deviceEntrySchema } from './device-entry.ts'
import { importDevices, importRequestSchema } from './import-devices.ts'
import { fetchRecording } from './record-device.ts'

/** Enough for the largest number of devices, with long names. */
const MAX_IMPORT_BYTES = 4_000_000

const addRequestSchema = deviceEntrySchema.extend({ force: z.boolean().optional() })
const acceptRequestSchema = z.object({ fingerprint: z.string().max(1000) })

const requireDeviceName = (body: NamedSettingRoute['Body']) =>
  normalizeHostname(requireSettingName(body)).slice(0, 253)

/** Registers the commands that change devices and credentials. */
export function registerDeviceRoutes(
  server: FastifyInstance,
  deps: DeviceDeps & { readonly log: Logger },
): void {
  const describeUser = ({ raw }: FastifyRequest) => `${deps.resolveUser(raw)} on ${deps.self}`
  const openAdder = (request: FastifyRequest) => DeviceAdder.open(deps, describeUser(request))
  registerCredentialRoutes(server, deps)
  server.post<NamedSettingRoute>('/v1/devices/add', async (request, reply) => {
    const { force = false, ...entry } = validateRequest(addRequestSchema, request.body, 'invalid device')
    return streamSteps(
      deps.log,
      reply,
      prepareAddDevice(await openAdder(request), entry, force),
      request.body,
    )
  })
  server.post<NamedSettingRoute>(
    '/v1/devices/import',
    { bodyLimit: MAX_IMPORT_BYTES },
    async (request, reply) => {
      const parsed = validateRequest(importRequestSchema, request.body, 'invalid devices')
      const adder = await openAdder(request)
      const run: StreamingCommand = (emit, isConnected) => importDevices(adder, parsed, emit, isConnected)
      return streamSteps(deps.log, reply, run, request.body)
    },
  )
  server.post<NamedSettingRoute>('/v1/devices/accept', async (request, reply) => {
    const { body } = request
    const { fingerprint } = validateRequest(acceptRequestSchema, body, 'invalid fingerprint')
    const result = await acceptDevice(deps, requireDeviceName(body), fingerprint, describeUser(request))
    return replyWithCommandResults(reply, body, result)
  })
  server.post<NamedSettingRoute>('/v1/devices/record', async ({ body }, reply) =>
    reply.type('text/plain').send(await fetchRecording(deps, requireDeviceName(body))),
  )
  server.post<NamedSettingRoute>('/v1/devices/delete', async ({ body }, reply) => {
    const name = requireDeviceName(body)
    await requireProtocol(deps, PROTOCOL_VERSIONS.devices)
    const { outcome } = await writeSetting(deps, 'devices', { do: 'del-device', name })
    if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-device', { name }))
    return replyWithCommandResults(reply, body, commandResults.create('device-deleted', { name }))
  })
}
