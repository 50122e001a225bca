import {
  deviceRecordingSchema,
  RECORD_DEVICE_PATH,
  RECORD_DEVICE_TIMEOUT_MS,
} from '../../../contracts/devices/poller-api.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { errorMessage } from '../../../platform/log.ts'
import { callDaemon } from '../../../platform/net/rpc-client.ts'
import { toSafeJson } from '../../../text/format/json.ts'
import type { DeviceDeps } from './device-adder.ts'
import { requireDevice } from './require-device.ts'

const MAX_RECORDING_BYTES = 100_000_000

/** Runs `netq record device` on this server's poller, and returns the recording's JSON. */
export async function fetchRecording(deps: DeviceDeps, name: string): Promise<string> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('device-not-recorded', { name, problem }))
  const { device, credential } = await requireDevice(deps, name)
  if (device.driver === 'snmp') throw refuse('it is read by SNMP, which has no commands. Use snmpwalk')
  if (!credential) throw refuse('its credential is missing')
  const recording = await callDaemon(
    deps.paths.pollerSocket,
    RECORD_DEVICE_PATH,
    { endpoint: device, login: credential.login, name },
    RECORD_DEVICE_TIMEOUT_MS,
    { schema: deviceRecordingSchema, maxBytes: MAX_RECORDING_BYTES },
  ).catch((error: unknown) => Promise.reject(refuse(errorMessage(error).replace(/\.$/, ''))))
  return `${toSafeJson({ [name]: recording })}\n`
}
