import type { Server } from 'node:http'
import type { Logger } from '../base/platform/log.ts'
import { createJsonRpcServer, parseRpcRequest } from '../http/json-rpc-server.ts'
import { pollerProfileRoute, pollerRecordRoute, pollerTestRoute } from '../settings/devices/poller-routes.ts'
import { recordDevice } from './commands/record-device.ts'
import { testDevice, testProfilesOnDevice } from './device-trial.ts'
import type { DeviceDrivers } from './drivers.ts'

/** Enough for two private keys, and for the operator's profiles. */
const MAX_REQUEST_BYTES = 4_000_000

/** Tests or records a device for cts-auth. Only root and the service user can open the socket. */
export const createRequestServer = (drivers: DeviceDrivers, log: Logger): Server =>
  createJsonRpcServer(MAX_REQUEST_BYTES, log, (url, text) => {
    if (url === pollerProfileRoute.path)
      return testProfilesOnDevice(parseRpcRequest(pollerProfileRoute, text))
    if (url !== pollerRecordRoute.path)
      return testDevice(parseRpcRequest(pollerTestRoute, text), drivers.openSession)
    const request = parseRpcRequest(pollerRecordRoute, text)
    const { vendor, runner } = drivers.openRunner(request)
    return recordDevice(request.endpoint.driver, vendor, runner, request.login)
  })
