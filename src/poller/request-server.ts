import type { Server } from 'node:http'
import { createJsonRpcServer } from '../base/http/json-rpc-server.ts'
import { parseJsonWithSchema } from '../base/messages/schemas.ts'
import type { Logger } from '../base/platform/log.ts'
import { recordDevice } from './commands/record-device.ts'
import { deviceTestRequestSchema } from './definitions/poller-api.ts'
import { pollerProfileRoute, pollerRecordRoute } from './definitions/routes.ts'
import { testDevice, testProfilesOnDevice } from './device-trial.ts'
import type { DeviceDrivers } from './drivers.ts'

/** Enough for two private keys, and for the operator's profiles. */
const MAX_REQUEST_BYTES = 4_000_000

/** Tests or records a device for cts-auth. Only root and the service user can open the socket. */
export const createRequestServer = (drivers: DeviceDrivers, log: Logger): Server =>
  createJsonRpcServer(MAX_REQUEST_BYTES, log, (url, text) => {
    const request = parseJsonWithSchema(deviceTestRequestSchema, text, 'invalid device')
    if (url === pollerProfileRoute.path) return testProfilesOnDevice(request)
    if (url !== pollerRecordRoute.path) return testDevice(request, drivers.openSession)
    const { vendor, runner } = drivers.openRunner(request)
    return recordDevice(request.endpoint.driver, vendor, runner, request.login)
  })
