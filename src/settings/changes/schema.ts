import { z } from 'zod'
import type { PlannedChange } from '../../protocol/change-gate/change.ts'
import { gateReportSchema } from '../../protocol/change-gate/report-schema.ts'
import { safeTextSchema, textListSchema } from '../../protocol/values/schemas.ts'
import { namedRecordSchema, type SettingStorage } from '../framework/named-setting.ts'

export const changeSetting: SettingStorage<PlannedChange> = {
  noun: 'change',
  showCommand: 'netq change list',
  key: 'planned-changes',
  restore: 'adopt',
  schema: namedRecordSchema.extend({
    time: z.number(),
    nodes: safeTextSchema.optional(),
    hasSilence: z.boolean(),
    comment: safeTextSchema.optional(),
    expect: textListSchema,
    acceptable: textListSchema.optional(),
    ignore: textListSchema,
    report: gateReportSchema.optional(),
  }),
  maxRecords: 200,
  compare: (a, b) => b.time - a.time,
}
