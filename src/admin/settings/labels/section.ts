import { randomUUID } from 'node:crypto'
import { z } from 'zod'
import type { Labels } from '../../../base/text/net/labels.ts'
import type { CommandResult } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import type { RecordWrite } from '../../../settings/configuration-edit.ts'
import { describeLabeledName, describeLabels } from '../../../settings/labels/routes.ts'
import { MAX_STORED_LABEL_CHARS, type StoredLabels } from '../../../settings/labels/schema.ts'
import { readStoredLabels } from '../../../store/read/labels.ts'
import { EditConflictError, type EditContext, type PlanContext, type Section } from '../framework/section.ts'
import type { EditedLabels } from './edit.ts'

/** Replaces all labels if `previous` is still their revision. Throws ApiError if they are too large. */
function toLabelWrites(labels: StoredLabels, previous: string): RecordWrite[] {
  const text = JSON.stringify(labels)
  if (text.length > MAX_STORED_LABEL_CHARS) throw new ApiError(apiErrors.create('large-labels'))
  return [
    { hash: 'labels', field: 'revision', text: randomUUID(), requires: { is: 'unchanged', previous } },
    { hash: 'labels', field: 'text', text },
  ]
}

function writeLabels({ stored, after }: PlanContext): RecordWrite[] {
  const labels = {
    cli: Object.fromEntries(after(labelsSection)),
    ansible: Object.fromEntries(after(importedLabelsSection)),
  }
  return toLabelWrites(labels, stored(labelsSection).revision ?? '')
}

const defineSection = (key: string, source: keyof StoredLabels, summary: string): Section<Labels> => ({
  key,
  noun: 'node',
  summary,
  hash: 'labels',
  schema: z.record(describeLabeledName(z), describeLabels(z).describe('role=leaf site=ams')),
  read: ({ text }) => new Map(Object.entries(text ? (JSON.parse(text) as StoredLabels)[source] : {})),
  write: writeLabels,
})

export const labelsSection = defineSection('labels', 'cli', 'The labels of each node, by hostname.')
export const importedLabelsSection = defineSection(
  'imported-labels',
  'ansible',
  'The labels from an inventory. The next import replaces them.',
)

/** Replaces the labels with what `change` makes of them, and returns its results. */
export async function changeLabels(
  { openStore, write }: EditContext,
  change: (stored: StoredLabels) => Promise<EditedLabels>,
): Promise<readonly CommandResult[]> {
  const current = await readStoredLabels(await openStore())
  const { stored, results } = await change(current.stored)
  if ((await write({ records: toLabelWrites(stored, current.revision) })).outcome !== 'OK')
    throw new EditConflictError(apiErrors.create('labels-changed'))
  return results
}
