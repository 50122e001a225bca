import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  findSharedAddresses,
  formatRecording,
  RECORDING_FILE,
  readRecording,
} from '../../../../lab/demo/recorded/recording.ts'
import { scrubRecording } from '../../../../lab/demo/recorded/scrub.ts'
import { findTable } from '../../../../src/tables/index.ts'

const text = readFileSync(RECORDING_FILE, 'utf8')
const recording = readRecording(RECORDING_FILE)
const changes = recording.flatMap((step) => step.changes)

test('the recording is under 1 MB, and has only tables and fields that exist', () => {
  expect(Buffer.byteLength(text)).toBeLessThan(1_000_000)
  const unknown = changes.flatMap(({ table, row }) =>
    Object.keys(row ?? {}).filter((field) => !findTable(table)?.fields.includes(field)),
  )
  expect(unknown).toEqual([])
})

test('the recording holds nothing of the machine that made it', () => {
  expect(formatRecording(scrubRecording(recording)) === text).toBe(true)
  const findOthers = (pattern: RegExp, allowed: RegExp) =>
    [...new Set(text.match(pattern))].filter((found) => !allowed.test(found))
  expect(
    findOthers(/\b\d+(\.\d+){3}\b/g, /^(0\.0\.0|10\.[012]|10\.99\.1|169\.254\.0|172\.16|203\.0\.113)\./),
  ).toEqual([])
  expect(findOthers(/\b[\da-f]{4}:[\da-f]*:[\da-f:]+/g, /^(fe80|fd00):/)).toEqual([])
  expect(findOthers(/\/[a-z]+\/[\w./-]+/g, /^\/var\/log\/frr\/frr\.log$/)).toEqual([])
  expect(findOthers(/(?<=(?:"host|Hostname)":")[^"]+/g, /^(spine|leaf|exit|server)0\d$/)).toEqual([])
  expect(text.match(/password|secret|Linux/gi)).toBeNull()
})

test('the tables that describe the hardware are scrubbed', () => {
  const change = (table: string) => ({ afterMs: 0, host: 'leaf01', table, key: 'x', row: null })
  const [step] = scrubRecording([{ title: '', startedAt: 0, changes: ['cpu', 'link', 'board'].map(change) }])
  expect(step!.changes).toEqual([change('link')])
})

test('the addresses that a machine shares with the recording are found, apart from loopback', () => {
  const addresses = ['127.0.0.1', '::1', '10.0.0.2', '10.0.0.200', 'fd00::2']
  expect(findSharedAddresses(recording, addresses)).toEqual(['10.0.0.2', 'fd00::2'])
})
