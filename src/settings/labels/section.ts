import { randomUUID } from 'node:crypto'
import { z } from 'zod'
import type { CommandResult } from '../../base/messages/command-results.ts'
import { ApiError, apiErrors } from '../../base/messages/errors.ts'
import type { Labels } from '../../base/text/net/labels.ts'
import { readStoredLabels } from '../../store/read/labels.ts'
import type { FunctionCall } from '../framework/configuration-edit.ts'
import {
  EditConflictError,
  type EditContext,
  type PlanContext,
  type Section,
} from '../framework/server/section.ts'
import type { EditedLabels } from './edit.ts'
import { describeLabeledName, describeLabels } from './routes.ts'
import { MAX_STORED_LABEL_CHARS, type StoredLabels } from './schema.ts'

/** Throws ApiError if the labels are too large to store. */
function serializeLabels(labels: StoredLabels): string {
  const text = JSON.stringify(labels)
  if (text.length > MAX_STORED_LABEL_CHARS) throw new ApiError(apiErrors.create('large-labels'))
  return text
}

function writeLabels({ stored, after }: PlanContext): FunctionCall[] {
  const text = serializeLabels({
    cli: Object.fromEntries(after(labelsSection)),
    ansible: Object.fromEntries(after(importedLabelsSection)),
  })
  return [['netq_labels', stored(labelsSection).revision ?? '', randomUUID(), text]]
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
  const replacement = { previous: current.revision, revision: randomUUID(), text: serializeLabels(stored) }
  if ((await write('labels', replacement)).outcome !== 'OK')
    throw new EditConflictError(apiErrors.create('labels-changed'))
  return results
}
