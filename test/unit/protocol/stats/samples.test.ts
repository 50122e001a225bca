import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  type DocumentKind,
  MAX_DOCUMENT_BYTES,
  parseInterfaceSamples,
  parseSampleDocument,
} from '../../../../src/protocol/stats/samples.ts'

test('skips malformed interface lines, and keeps an unknown speed unknown', () => {
  const samples = parseInterfaceSamples(
    'swp1\t{"rx_bytes":"x","tx_bytes":4,"speed_mbps":0}\nswp2\t{\n\t{}\nswp3',
  )
  expect([...samples]).toMatchObject([['swp1', { rx_bytes: 0, tx_bytes: 4, speed_mbps: undefined }]])
})

test('drops the malformed parts of a document', () => {
  const disk = { name: 'a', mountPoint: '/', totalBytes: 2, usedBytes: 1, percent: 50 }
  const disks = [disk, { ...disk, percent: '50' }, { ...disk, name: '\x1b[2J' }, null]
  expect(
    parseSampleDocument(
      'resources',
      JSON.stringify({ cpuPercent: -1, memoryPercent: 3, disks, services: 1 }),
    ),
  ).toEqual({ memoryPercent: 3, disks: [disk], services: [] })
  expect(parseSampleDocument('driver', '{"names":[["a"]],"ports":{"p":{"names":0,"values":[1,2]}}}')).toEqual(
    new Map(),
  )
  expect(parseSampleDocument('optics', '[]')).toBeUndefined()
})

test('parses any JSON object without throwing', () => {
  const key = fc.constantFrom(
    'ports',
    'names',
    'values',
    'disks',
    'services',
    'sensors',
    'name',
    'rxPower',
    'quantity',
  )
  const kind = fc.constantFrom(...(Object.keys(MAX_DOCUMENT_BYTES) as DocumentKind[]))
  fc.assert(
    fc.property(kind, fc.object({ key, maxDepth: 4 }), (name, document) => {
      expect(parseSampleDocument(name, JSON.stringify(document))).toBeDefined()
    }),
  )
})
