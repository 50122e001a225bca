import { z } from 'zod'
import { safeNameSchema, safeTextSchema } from '../../protocol/values/schemas.ts'
import { loginSchema } from './credential.ts'
import { profilesSchema } from './profile.ts'
import { deviceEndpointSchema, deviceFingerprintSchema } from './schema.ts'

/** The poller answers within this time, whatever the device does. */
export const TEST_DEVICE_TIMEOUT_MS = 60_000

export const RECORD_DEVICE_TIMEOUT_MS = 180_000

export const profileReportSchema = z.object({ text: z.string() })
export type ProfileReport = z.infer<typeof profileReportSchema>

export const deviceTestRequestSchema = z.object({
  endpoint: deviceEndpointSchema,
  login: loginSchema,
  /** For the command that accepts another fingerprint. Absent unless the device has been added. */
  name: safeNameSchema.optional(),
  /** Reads the fingerprint of the jump host if it has no pin, or else the device's, and sends it no login. */
  identifiesOnly: z.boolean().optional(),
  jumpLogin: loginSchema.optional(),
  /** The operator's own. */
  profiles: profilesSchema.optional(),
})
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
  // A certificate from a system CA needs no pin, and has no fingerprint here.
  z.object({ state: z.literal('identified'), fingerprint: deviceFingerprintSchema.optional() }),
])
export type DeviceTestResult = z.infer<typeof deviceTestResultSchema>

/** One device of a recording, which is a JSON object of them by hostname. */
export const deviceRecordingSchema = z.object({
  os: z.string(),
  transport: z.string(),
  /** By SSH the text. By eAPI an element of `result`, which is `{output}` for text. */
  commands: z.record(z.string(), z.unknown()),
  /** The commands whose answer was an error. */
  failed: z.array(z.string()).optional(),
})
export type DeviceRecording = z.infer<typeof deviceRecordingSchema>
