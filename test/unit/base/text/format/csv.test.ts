import { expect, it } from 'vitest'
import { type CsvCell, formatCsv } from '../../../../../src/base/text/format/csv.ts'

const DIALECT = { lineEnd: '\n', quotesEveryCell: false } as const

it.each<[CsvCell, string]>([
  ['=== uplink, do not touch ===', `"'=== uplink, do not touch ==="`],
  ['+4930123', `"'+4930123"`],
  ['-2+3', `"'-2+3"`],
  ['-Infinity', `"'-Infinity"`],
  ['-', `"'-"`],
  ['@SUM(A1)', `"'@SUM(A1)"`],
  ['  =1', `"'  =1"`],
  ['\u00a0=1', `"'\u00a0=1"`],
  ['\uff1d1', `"'\uff1d1"`],
  ['\tx', `"'\tx"`],
  ['\rx', `"'\rx"`],
  ['=1\n2', `"'=1\n2"`],
  ['-1\n=2', `"'-1\n=2"`],
  ['a;=1', '"a;=1"'],
  ['a=b', 'a=b'],
  ['say "hi"', '"say ""hi"""'],
  ['two\nlines', '"two\nlines"'],
  [-5, '-5'],
  [-1e-7, '-1e-7'],
  ['-12.5', '-12.5'],
  [0, '0'],
  [null, ''],
])('writes %j as %j', (cell, written) => {
  expect(formatCsv(['a', 'b'], [[cell, 1]], DIALECT)).toBe(`a,b\n${written},1\n`)
})

it('guards column headers, and keeps a row whose only cell is empty', () => {
  expect(formatCsv(['=1+1'], [[null], ['']], DIALECT)).toBe(`"'=1+1"\n""\n""\n`)
})

it("quotes every cell in the console's dialect", () => {
  const dialect = { lineEnd: '\r\n', quotesEveryCell: true } as const
  expect(formatCsv(['a', 'b', 'c'], [[-1, null, '=1']], dialect)).toBe(`"a","b","c"\r\n"-1","","'=1"\r\n`)
})
