import { z } from 'zod'
import { counterSchema, safeTextSchema, textListSchema } from '../values/schemas.ts'
import { FINDING_STATUSES, GATE_VERDICTS, type GateReport, SECTION_NAMES } from './report.ts'

const section = z.enum(SECTION_NAMES)
const verdict = z.enum(GATE_VERDICTS)

export const gateReportSchema: z.ZodType<GateReport> = z.object({
  verdict,
  time: z.number(),
  sections: z
    .array(
      z.object({
        section,
        verdict,
        failed: counterSchema,
        unknown: counterSchema,
        expected: counterSchema,
        noted: counterSchema,
      }),
    )
    .max(SECTION_NAMES.length),
  findings: z
    .array(
      z.object({
        section,
        status: z.enum(FINDING_STATUSES),
        kind: safeTextSchema,
        hostname: safeTextSchema,
        what: safeTextSchema,
        detail: safeTextSchema,
        note: safeTextSchema,
      }),
    )
    .max(1000),
  unmatched: textListSchema,
})
