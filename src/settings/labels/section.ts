import { randomUUID } from 'node:crypto'
import { z } from 'zod'
import type { FunctionCall } from '../../contracts/protocol/configuration-edit.ts'
import type { Labels } from '../../text/net/labels.ts'
import { type PlanContext, refuse, type Section } from '../framework/server/section.ts'
import { labeledNameSchema, labelsSchema } from './edit.ts'
import { MAX_STORED_LABEL_CHARS, type StoredLabels } from './schema.ts'

function writeLabels({ stored, after }: PlanContext): FunctionCall[] {
  const [cli, ansible] = [labelsSection, importedLabelsSection].map((one) => Object.fromEntries(after(one)))
  const text = JSON.stringify({ cli, ansible })
  if (text.length > MAX_STORED_LABEL_CHARS) refuse(`the labels exceed ${MAX_STORED_LABEL_CHARS / 1e6} MB`)
  return [['netq_labels', stored.labels.revision ?? '', randomUUID(), text]]
}

const defineSection = (key: string, source: keyof StoredLabels, summary: string): Section<Labels> => ({
  key,
  noun: 'node',
  summary,
  schema: z.record(labeledNameSchema, labelsSchema.describe('role=leaf site=ams')),
  read: ({ labels: { text } }) =>
    new Map(Object.entries(text ? (JSON.parse(text) as StoredLabels)[source] : {})),
  write: writeLabels,
})

export const labelsSection = defineSection('labels', 'cli', 'The labels of each node, by hostname.')
export const importedLabelsSection = defineSection(
  'imported-labels',
  'ansible',
  'The labels from an inventory. The next import replaces them.',
)
