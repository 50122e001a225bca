import { isValidHostname, normalizeHostname } from '../../base/text/net/hostname.ts'
import {
  LABEL_KEY_PATTERN,
  LABEL_KEY_RULE,
  LABEL_VALUE_PATTERN,
  LABEL_VALUE_RULE,
  type Labels,
  MAX_LABELS,
  parseLabel,
} from '../../base/text/net/labels.ts'
import type { AdminRoute, Zod } from '../../protocol/core/route.ts'

/** Twice MAX_STORED_LABEL_CHARS. */
const MAX_BODY_BYTES = 8_000_000
const MAX_PATTERN_LIST_CHARS = 100_000
const EMPTY_VALUE_RULE = 'a label needs one value, as in {role: leaf}. To have none, leave its key out'

const describeKey = (z: Zod) => z.string().regex(LABEL_KEY_PATTERN, `a key must be ${LABEL_KEY_RULE}`)

export const describeLabels = (z: Zod) =>
  z
    .record(
      describeKey(z),
      z.string(EMPTY_VALUE_RULE).regex(LABEL_VALUE_PATTERN, {
        error: ({ input }) => (input === '' ? EMPTY_VALUE_RULE : `a value must be ${LABEL_VALUE_RULE}`),
      }),
      'expected labels such as {role: leaf}',
    )
    .refine((labels) => Object.keys(labels).length > 0 && Object.keys(labels).length <= MAX_LABELS, {
      error: `a node takes 1 to ${MAX_LABELS} labels`,
    })

const describeHostnames = (z: Zod) => z.string().min(1).max(MAX_PATTERN_LIST_CHARS)

export const describeLabeledName = (z: Zod) =>
  z
    .string()
    .refine(
      (name) => isValidHostname(name) && name === normalizeHostname(name),
      'the name must be a lowercase hostname',
    )

export const addLabelsRoute = {
  path: '/v1/labels/add',
  role: 'administrator',
  auditName: 'netq add label',
  maxBodyBytes: MAX_BODY_BYTES,
  // Lists of text, unlike mappings, appear in the audit log as they were typed.
  schema: (z) =>
    z.object({
      hostnames: describeHostnames(z),
      labels: z
        .array(z.string())
        .transform((texts) => Object.fromEntries(texts.map((text) => parseLabel(text) ?? [text, ''])))
        .pipe(describeLabels(z)),
    }),
  invalid: 'invalid labels',
} satisfies AdminRoute

export const deleteLabelsRoute = {
  path: '/v1/labels/delete',
  role: 'administrator',
  auditName: 'netq del label',
  maxBodyBytes: MAX_BODY_BYTES,
  schema: (z) =>
    z.object({ hostnames: describeHostnames(z), keys: z.array(describeKey(z)).min(1).max(MAX_LABELS) }),
  invalid: 'invalid label keys',
} satisfies AdminRoute

export const importLabelsRoute = {
  path: '/v1/labels/import',
  role: 'administrator',
  auditName: 'netq import labels',
  maxBodyBytes: MAX_BODY_BYTES,
  schema: (z) =>
    z.object({
      hosts: z
        .array(z.tuple([describeLabeledName(z), describeLabels(z)]))
        .min(1)
        .transform((entries): Readonly<Record<string, Labels>> => Object.fromEntries(entries)),
      warnings: z.array(z.string().max(1000)).max(100).default([]),
    }),
  invalid: 'invalid labels',
} satisfies AdminRoute

export const deleteImportedLabelsRoute = {
  path: '/v1/labels/delete-imported',
  role: 'administrator',
  auditName: 'netq del imported-labels',
  maxBodyBytes: MAX_BODY_BYTES,
} satisfies AdminRoute
