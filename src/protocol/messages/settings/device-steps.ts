import { z } from 'zod'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import {
  booleanFactSchema,
  numberFactSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
  textListSchema,
} from '../../values/schemas.ts'
import { defineMessage, fixedMessage } from '../catalog.ts'

const device = { name: safeNameSchema, address: safeTextSchema }
/** `problem` is a lowercase clause without a final period. */
const failure = { address: safeTextSchema, problem: safeTextSchema }
const capitalize = (text: string) => text.charAt(0).toUpperCase() + text.slice(1)
const formatLine = (line: number | undefined) => (line === undefined ? '' : `, line ${line}`)

/** The output of `netq add device` and `netq add devices`. These are part of `progressSteps`. */
export const deviceSteps = {
  'device-testing': defineMessage(
    { address: safeTextSchema, credential: safeNameSchema },
    (f) => `Testing ${f.address} with credential ${f.credential}...`,
  ),
  'device-presents': defineMessage(
    { peer: safeTextSchema, identity: safeTextSchema, fingerprint: safeTextSchema },
    (f) => `  ${f.peer} presents the ${f.identity} ${f.fingerprint}`,
  ),
  'device-unconfirmed': fixedMessage(
    'netq sends no login until you confirm each fingerprint. Compare it with the one on that machine. A script can give `fingerprint`.',
  ),
  'device-trust': defineMessage({ trust: safeTextSchema }, (f) => `  Identity: ${f.trust}`),
  'device-found': defineMessage(
    {
      systemName: optionalField(safeTextSchema),
      description: optionalField(safeTextSchema),
      tables: z.array(z.object({ table: safeNameSchema, rows: numberFactSchema })),
      unreadable: z.array(z.object({ table: safeNameSchema, reason: safeTextSchema })),
      notProvided: textListSchema,
    },
    (f) =>
      [
        `  System: ${f.systemName || '(no name)'}${f.description ? `, ${f.description}` : ''}`,
        `  Rows: ${f.tables.map(({ table, rows }) => `${table} ${rows}`).join(', ') || 'none'}`,
        ...(f.notProvided.length > 0 ? [`  Not provided: ${f.notProvided.join(', ')}`] : []),
        ...f.unreadable.map(({ table, reason }) => `  Unreadable: ${table}: ${reason}`),
      ].join('\n'),
  ),
  'device-test-failed': defineMessage(failure, (f) => `The test failed: ${f.problem}.`),
  'device-force-hint': fixedMessage(
    'Nothing was changed. To add the device anyway, run the command again with `force` and a name.',
  ),
  'device-refused': defineMessage(failure, (f) => `${capitalize(f.problem)}. Nothing was changed.`),
  'device-added': defineMessage(
    { ...device, isUpdate: booleanFactSchema },
    (f) =>
      `${f.isUpdate ? 'Updated' : 'Added'} device ${f.name} at ${f.address}. To see its state: netq ${f.name} show devices`,
  ),

  'device-file-mistake': defineMessage(
    { file: safeTextSchema, line: optionalField(numberFactSchema), problem: safeTextSchema },
    (f) => `${f.file}${formatLine(f.line)}: ${f.problem}`,
  ),
  'device-file-warning': defineMessage(
    { file: safeTextSchema, warning: safeTextSchema },
    (f) => `Warning: ${f.file}: ${f.warning}`,
  ),
  'device-file-refused': defineMessage(
    { mistakes: numberFactSchema, shown: numberFactSchema },
    (f) =>
      `Found ${pluralize(f.mistakes, 'error')}${f.shown < f.mistakes ? `, of which ${f.shown} are shown` : ''}. Nothing was changed.`,
  ),
  'devices-testing': defineMessage(
    { count: numberFactSchema },
    (f) => `Testing ${pluralize(f.count, 'device')}...`,
  ),
  'device-planned': defineMessage(
    {
      name: optionalField(safeNameSchema),
      address: safeTextSchema,
      credential: safeNameSchema,
      jump: optionalField(safeTextSchema),
      isUpdate: booleanFactSchema,
    },
    (f) =>
      `  would ${f.isUpdate ? 'update' : 'add'} ${f.name ? `${f.name} at ` : ''}${f.address}${f.jump ? ` through ${f.jump}` : ''} with credential ${f.credential}`,
  ),
  'device-unchanged': defineMessage(device, (f) => `  unchanged ${f.name} at ${f.address}`),
  'device-imported': defineMessage(
    { ...device, isUpdate: booleanFactSchema, summary: safeTextSchema },
    (f) => `  ${f.isUpdate ? 'updated' : 'added'} ${f.name} at ${f.address}: ${f.summary}`,
  ),
  'device-not-imported': defineMessage(
    { ...failure, line: numberFactSchema, name: optionalField(safeNameSchema) },
    (f) => `  FAILED ${f.name ? `${f.name} at ` : ''}${f.address} (line ${f.line}): ${f.problem}`,
  ),
  'devices-imported': defineMessage(
    { stored: numberFactSchema, unchanged: numberFactSchema, failed: numberFactSchema },
    (f) =>
      `Added or updated ${pluralize(f.stored, 'device')}; ${f.unchanged} unchanged, ${f.failed} failed. To see their state: netq show devices`,
  ),
}
