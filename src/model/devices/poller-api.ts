import { z } from 'zod'
import { safeNameSchema, safeTextSchema } from '../schemas.ts'
import { loginSchema } from './credential.ts'
import { deviceEndpointSchema } from './device.ts'

/** On the poller's unix socket: reads a device once, and stores nothing. */
export const TEST_DEVICE_PATH = '/v1/test-device'
/** The poller answers within this time, whatever the device does. */
export const TEST_DEVICE_TIMEOUT_MS = 60_000

export const deviceTestRequestSchema = z.object({ endpoint: deviceEndpointSchema, login: loginSchema })
export type DeviceTestRequest = z.infer<typeof deviceTestRequestSchema>

const byTable = <T extends z.ZodType>(value: T) => z.record(safeNameSchema, value)

/** Tables are named by their titles. Reasons are lowercase clauses without a final period. */
export const deviceTestResultSchema = z.discriminatedUnion('state', [
  z.object({
    state: z.literal('ok'),
    systemName: safeTextSchema.optional(),
    description: safeTextSchema.optional(),
    rows: byTable(z.int()),
    unreadable: byTable(safeTextSchema),
    notProvided: z.array(safeNameSchema),
  }),
  z.object({ state: z.enum(['unreachable', 'login-refused']), reason: safeTextSchema }),
])
export type DeviceTestResult = z.infer<typeof deviceTestResultSchema>
