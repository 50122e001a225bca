import type { FastifyInstance, FastifyRequest } from 'fastify'
import { z } from 'zod'
import {
  deviceRecordingSchema,
  profileReportSchema,
  RECORD_DEVICE_PATH,
  RECORD_DEVICE_TIMEOUT_MS,
  TEST_DEVICE_TIMEOUT_MS,
  TEST_PROFILE_PATH,
} from '../../../contracts/devices/poller-api.ts'
import { type CommandResult, commandResults } from '../../../contracts/messages/command-results.ts'
import { validateRequest } from '../../../contracts/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import { callDaemon } from '../../../http/client/rpc-client.ts'
import { errorMessage, type Logger } from '../../../platform/log.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../../../server/api/core/forward-to-master.ts'
import { requireProtocol } from '../../../server/api/core/require-protocol.ts'
import { type StreamingCommand, streamSteps } from '../../../server/api/core/stream-steps.ts'
import { parseProfiles, readDevices, readDevicesWithCredentials } from '../../../store/settings/devices.ts'
import { toSafeJson } from '../../../text/format/json.ts'
import { normalizeHostname } from '../../../text/net/hostname.ts'
import { formatJumpHost, isSameJumpHost, parseJumpHost } from '../../../text/net/jump-host.ts'
import { type NamedSettingRoute, requireSettingName } from '../../framework/server/named-settings.ts'
import type { Credential } from '../credential.ts'
import { isTokenDevice, toHeldDevice } from '../device-hold.ts'
import { getTransport } from '../drivers.ts'
import { parseDeviceFingerprint } from '../fingerprint.ts'
import { describeHold } from '../held-device.ts'
import { type Profiles, profilesSchema } from '../profile.ts'
import type { Device } from '../schema.ts'
import { prepareAddDevice } from './add-device.ts'
import { registerCredentialRoutes } from './credential-handlers.ts'
import { CHANGED_MEANWHILE, DeviceAdder, type DeviceDeps } from './device-adder.ts'
import { deviceEntrySchema } from './device-entry.ts'
import { importDevices, importRequestSchema } from './import-devices.ts'

/** Enough for the largest number of devices, with long names and their connection settings. */
const MAX_IMPORT_BYTES = 8_000_000

const addRequestSchema = deviceEntrySchema.extend({ force: z.boolean().optional() })
const acceptRequestSchema = z.object({ fingerprint: z.string().max(1000) })
const acceptDeviceRequestSchema = acceptRequestSchema.partial()

const profileRequestSchema = z.object({ profiles: profilesSchema })
const MAX_RECORDING_BYTES = 100_000_000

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
    const { fingerprint } = validateRequest(acceptDeviceRequestSchema, body, 'invalid fingerprint')
    const results = await acceptDevice(deps, requireDeviceName(body), fingerprint, describeUser(request))
    return replyWithCommandResults(reply, body, ...results)
  })
  server.post<NamedSettingRoute>('/v1/devices/accept-jump-host', async (request, reply) => {
    const { body } = request
    const { fingerprint } = validateRequest(acceptRequestSchema, body, 'invalid fingerprint')
    return replyWithCommandResults(
      reply,
      body,
      await acceptJumpHost(deps, requireSettingName(body), fingerprint, describeUser(request)),
    )
  })
  server.post<NamedSettingRoute>(
    '/v1/devices/test-profile',
    { bodyLimit: MAX_IMPORT_BYTES },
    async ({ body }, reply) => {
      const { profiles } = validateRequest(profileRequestSchema, body, 'invalid profile')
      return reply.type('text/plain').send(await fetchProfileReport(deps, requireDeviceName(body), profiles))
    },
  )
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

/** Runs `netq accept device`: ends a hold, pins a fingerprint, or both. The device is then polled at once. */
async function acceptDevice(
  deps: DeviceDeps,
  name: string,
  typed: string | undefined,
  by: string,
): Promise<CommandResult[]> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('bad-device-fingerprint', { problem }))
  const { device: previous, credential } = await requireDevice(deps, name)
  if (typed === undefined && !isTokenDevice(previous))
    throw new ApiError(apiErrors.create('device-not-held', { name }))
  const parsed = typed === undefined ? undefined : parseDeviceFingerprint(previous.driver, typed)
  if (parsed && 'problem' in parsed) throw refuse(parsed.problem)
  await requireProtocol(deps, PROTOCOL_VERSIONS.commandDrivers)
  // Pollers notice a change by a later time, and the servers' clocks may differ.
  const created = Math.max(Date.now(), previous.created + 1, (credential?.created ?? 0) + 1)
  // A first fingerprint is accepted as a routine, which says nothing about the address that a token chose.
  const isReleased = typed === undefined || previous.isHeld === true
  const author = isReleased ? by : keepTokenAuthor(previous, by)
  const device = { ...previous, ...parsed, created, by: author, isHeld: undefined }
  const edit = { do: 'put-device', device, mayMove: false, replaces: previous.created } as const
  const { outcome } = await writeSetting(deps, 'devices', edit)
  if (outcome === 'NOCREDENTIAL')
    throw new ApiError(apiErrors.create('no-credential', { name: device.credential }))
  if (outcome !== 'UPDATED')
    throw parsed
      ? refuse(CHANGED_MEANWHILE)
      : new ApiError(apiErrors.create('bad-device', { problems: [CHANGED_MEANWHILE] }))
  const { identity } = getTransport(device.driver)
  return [
    ...(parsed ? [commandResults.create('device-accepted', { name, identity: identity! })] : []),
    ...(isReleased ? [commandResults.create('device-released', toHeldDevice(device))] : []),
  ]
}

const keepTokenAuthor = (previous: Device, by: string): string => (isTokenDevice(previous) ? previous.by : by)

/** Runs `netq accept jump-host`: pins its key for every device behind it. */
async function acceptJumpHost(
  deps: DeviceDeps,
  name: string,
  typed: string,
  by: string,
): Promise<CommandResult> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('bad-device-fingerprint', { problem }))
  const host = parseJumpHost(name)
  const devices = (await readDevices(await openLocalStore(deps))).filter(({ jump }) =>
    isSameJumpHost(jump, host && formatJumpHost(host)),
  )
  if (!host || !devices[0]) throw refuse('no device uses that jump host')
  const parsed = parseDeviceFingerprint(devices[0].driver, typed)
  if ('problem' in parsed) throw refuse(parsed.problem)
  for (const previous of devices) {
    const device = {
      ...previous,
      jumpFingerprint: parsed.fingerprint,
      created: Math.max(Date.now(), previous.created + 1),
      by: keepTokenAuthor(previous, by),
    }
    const { outcome } = await writeSetting(deps, 'devices', {
      do: 'put-device',
      device,
      mayMove: false,
      replaces: previous.created,
    })
    if (outcome !== 'UPDATED') throw refuse(CHANGED_MEANWHILE)
  }
  return commandResults.create('jump-host-accepted', { address: host.address })
}

/** Runs `netq test profile` on this server's poller. Without profiles of its own, it uses the stored ones. */
async function fetchProfileReport(deps: DeviceDeps, name: string, given: Profiles): Promise<string> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('profile-not-tested', { name, problem }))
  const { device, credential } = await requireDevice(deps, name)
  if (device.isHeld) throw refuse(describeHold(toHeldDevice(device)))
  if (device.driver !== 'snmp' || !credential) throw refuse('it has no SNMP credential')
  const { redis, keys } = await openLocalStore(deps)
  const profiles = Object.keys(given).length > 0 ? given : parseProfiles(await redis.hvals(keys.profiles))
  const { text } = await callDaemon(
    deps.paths.pollerSocket,
    TEST_PROFILE_PATH,
    { endpoint: device, login: credential.login, profiles },
    TEST_DEVICE_TIMEOUT_MS,
    { schema: profileReportSchema, maxBytes: MAX_RECORDING_BYTES },
  ).catch((error: unknown) => Promise.reject(refuse(errorMessage(error).replace(/\.$/, ''))))
  return text
}

/** Runs `netq record device` on this server's poller, and returns the recording's JSON. */
async function fetchRecording(deps: DeviceDeps, name: string): Promise<string> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('device-not-recorded', { name, problem }))
  const { device, credential, jumpCredential } = await requireDevice(deps, name)
  if (device.isHeld) throw refuse(describeHold(toHeldDevice(device)))
  if (device.driver === 'snmp') throw refuse('it is read by SNMP, which has no commands. Use snmpwalk')
  if (!credential) throw refuse('its credential is missing')
  const recording = await callDaemon(
    deps.paths.pollerSocket,
    RECORD_DEVICE_PATH,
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

/** Reads a device and its credential from the local replica. Throws ApiError if the device is unknown. */
async function requireDevice(
  deps: LocalStoreDeps,
  name: string,
): Promise<{ device: Device; credential: Credential | undefined; jumpCredential: Credential | undefined }> {
  const { devices, credentials } = await readDevicesWithCredentials(await openLocalStore(deps))
  const device = devices.find((one) => one.name === name)
  if (!device) throw new ApiError(apiErrors.create('no-device', { name }))
  const find = (wanted = device.credential) => credentials.find((one) => one.name === wanted)
  return { device, credential: find(), jumpCredential: find(device.jumpCredential) }
}
