import type { FastifyInstance, FastifyRequest } from 'fastify'
import { z } from 'zod'
import { errorMessage, type Logger } from '../../../base/platform/log.ts'
import { toSafeJson } from '../../../base/text/format/json.ts'
import { normalizeHostname } from '../../../base/text/net/hostname.ts'
import { callRoute } from '../../../http/client/call-route.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import { validateRequest } from '../../../protocol/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { describeHold } from '../../../protocol/values/held-device.ts'
import { toHeldDevice } from '../../../settings/devices/device-hold.ts'
import {
  deviceRecordingSchema,
  profileReportSchema,
  RECORD_DEVICE_TIMEOUT_MS,
  TEST_DEVICE_TIMEOUT_MS,
} from '../../../settings/devices/poller-api.ts'
import { pollerProfileRoute, pollerRecordRoute } from '../../../settings/devices/poller-routes.ts'
import { type Profiles, profilesSchema } from '../../../settings/devices/profile.ts'
import {
  acceptDeviceRoute,
  acceptJumpHostRoute,
  addDeviceRoute,
  deleteDeviceRoute,
  importDevicesRoute,
  recordDeviceRoute,
  testProfileRoute,
} from '../../../settings/devices/routes.ts'
import { parseProfiles } from '../../../store/settings/devices.ts'
import { createTrustCheck } from '../../core/first-contact.ts'
import { openLocalStore, replyWithCommandResults } from '../../core/forward-to-master.ts'
import { type StreamingCommand, streamSteps } from '../../core/stream-steps.ts'
import { editSection } from '../framework/edit-loop.ts'
import { requireSettingName } from '../framework/named-settings.ts'
import { prepareAddDevice } from './add-device.ts'
import { registerCredentialRoutes } from './credential-handlers.ts'
import { DeviceAdder, type DeviceDeps } from './device-adder.ts'
import { acceptDevice, acceptJumpHost, deleteDevice, requireDevice } from './edits.ts'
import { importDevices } from './import-devices.ts'

/** The route cannot declare it, because the schema of a profile would make the CLI load zod. */
const profileRequestSchema = z.object({ profiles: profilesSchema })
const MAX_RECORDING_BYTES = 100_000_000

const requireDeviceName = (body: { readonly name?: unknown }) =>
  normalizeHostname(requireSettingName(body)).slice(0, 253)

/** Registers the commands that change devices and credentials. */
export function registerDeviceRoutes(
  server: FastifyInstance,
  deps: DeviceDeps & { readonly log: Logger },
): void {
  const describeUser = ({ raw }: FastifyRequest) => `${deps.resolveUser(raw)} on ${deps.self}`
  const openAdder = (request: FastifyRequest) => DeviceAdder.open(deps, describeUser(request))
  registerCredentialRoutes(server, deps)
  serveRoute(server, addDeviceRoute, async (request, reply) => {
    const { force = false, ...entry } = request.input
    return streamSteps(
      deps.log,
      reply,
      prepareAddDevice(await openAdder(request), entry, force, createTrustCheck(request.body)),
      request.body,
    )
  })
  serveRoute(server, importDevicesRoute, async (request, reply) => {
    const adder = await openAdder(request)
    const run: StreamingCommand = (emit, isConnected) =>
      importDevices(adder, request.input, createTrustCheck(request.body), emit, isConnected)
    return streamSteps(deps.log, reply, run, request.body)
  })
  serveRoute(server, acceptDeviceRoute, async (request, reply) => {
    const { body } = request
    const { fingerprint } = request.input
    const results = await editSection(deps, (context) =>
      acceptDevice(context, requireDeviceName(body), fingerprint, describeUser(request)),
    )
    return replyWithCommandResults(reply, body, ...results)
  })
  serveRoute(server, acceptJumpHostRoute, async (request, reply) => {
    const { body } = request
    const { fingerprint } = request.input
    const result = await editSection(deps, (context) =>
      acceptJumpHost(context, requireSettingName(body), fingerprint, describeUser(request)),
    )
    return replyWithCommandResults(reply, body, result)
  })
  serveRoute(server, testProfileRoute, async ({ body }, reply) => {
    const { profiles } = validateRequest(profileRequestSchema, body, 'invalid profile')
    return reply.type('text/plain').send(await fetchProfileReport(deps, requireDeviceName(body), profiles))
  })
  serveRoute(server, recordDeviceRoute, async ({ body }, reply) =>
    reply.type('text/plain').send(await fetchRecording(deps, requireDeviceName(body))),
  )
  serveRoute(server, deleteDeviceRoute, async ({ body }, reply) => {
    const name = requireDeviceName(body)
    await editSection(deps, (context) => deleteDevice(context, name))
    return replyWithCommandResults(reply, body, commandResults.create('device-deleted', { name }))
  })
}

/** Runs `netq test profile` on this server's poller. Without profiles of its own, it uses the stored ones. */
async function fetchProfileReport(deps: DeviceDeps, name: string, given: Profiles): Promise<string> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('profile-not-tested', { name, problem }))
  const { device, credential } = await requireDevice(await openLocalStore(deps), name)
  if (device.isHeld) throw refuse(describeHold(toHeldDevice(device)))
  if (device.driver !== 'snmp' || !credential) throw refuse('it has no SNMP credential')
  const { redis, keys } = await openLocalStore(deps)
  const profiles = Object.keys(given).length > 0 ? given : parseProfiles(await redis.hvals(keys.profiles))
  const { text } = await callRoute(
    deps.paths.pollerSocket,
    pollerProfileRoute,
    { endpoint: device, login: credential.login, profiles },
    TEST_DEVICE_TIMEOUT_MS,
    { schema: profileReportSchema, maxBytes: MAX_RECORDING_BYTES },
  ).catch((error: unknown) => Promise.reject(refuse(errorMessage(error).replace(/\.$/, ''))))
  return text
}

/** Runs `netq record device` on this server's poller, and returns the recording's JSON. */
async function fetchRecording(deps: DeviceDeps, name: string): Promise<string> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('device-not-recorded', { name, problem }))
  const { device, credential, jumpCredential } = await requireDevice(await openLocalStore(deps), name)
  if (device.isHeld) throw refuse(describeHold(toHeldDevice(device)))
  if (device.driver === 'snmp') throw refuse('it is read by SNMP, which has no commands. Use snmpwalk')
  if (!credential) throw refuse('its credential is missing')
  const recording = await callRoute(
    deps.paths.pollerSocket,
    pollerRecordRoute,
    {
      endpoint: device,
      login: credential.login,
      name,
      ...(device.jump && { jumpLogin: jumpCredential?.login }),
    },
    RECORD_DEVICE_TIMEOUT_MS,
    { schema: deviceRecordingSchema, maxBytes: MAX_RECORDING_BYTES },
  ).catch((error: unknown) => Promise.reject(refuse(errorMessage(error).replace(/\.$/, ''))))
  return `${toSafeJson({ [name]: recording })}\n`
}
