import { expect, it } from 'vitest'
import { parseCsvTable } from '../../../../../src/base/text/parse/csv.ts'

const parse = (text: string) => parseCsvTable(text, (cells) => cells.includes('port'))
const listCells = (text: string) => parse(text)?.rows.map(({ cells }) => cells)

it.each([
  ['commas', 'name,port\nsw1,22'],
  ['semicolons and CRLF', '"name";"port"\r\n"sw1";"22"\r\n'],
  ['tabs and CR', 'name\tport\rsw1\t22\r'],
  ['a byte order mark', '\ufeff"name",port\nsw1,22\n'],
  ['spaces around cells', 'name | port\n sw1 | 22 \n'],
  ['empty rows and comments', '# name,port\n\nname,port\n,\n  # old, "sw0"\n\nsw1,22\n\n'],
  [
    'a title with other separators',
    'sep=;\n"Core" switches, 19", Berlin\n"two\nlines"\n\nname;port\nsw1;22\n',
  ],
])('reads a table with %s', (_, text) => {
  expect(parse(text)?.mistake).toBeUndefined()
  expect(listCells(text)).toEqual([
    ['name', 'port'],
    ['sw1', '22'],
  ])
})

it('keeps a `#` in a quoted cell, and counts the lines of such a cell', () => {
  expect(parse('"host\nname",port\n"x\n# y\nz",1\n"x\n#4711",2\n"#3",3\n')?.rows).toEqual([
    { line: 1, cells: ['host\nname', 'port'] },
    { line: 3, cells: ['x\n# y\nz', '1'] },
    { line: 6, cells: ['x\n#4711', '2'] },
    { line: 8, cells: ['#3', '3'] },
  ])
})

it.each(['"sw2,22', '"sw2" b,22', 'sw2, "22"', 'sw2,"22\n"sw3",22', '# a,"b\nsw2,22\n# c"'])(
  'refuses %j with its line',
  (row) => {
    expect(parse(`Title\nname,port\n"a\nb",22\n\n${row}\nsw4,22\n`)?.mistake).toEqual({
      line: 6,
      problem: expect.stringContaining('a quote is not closed, or is misplaced'),
    })
  },
)

it('reads a heading that has as many commas as the row has semicolons', () => {
  expect(listCells('name;port;Rack, row, slot\nsw1;22;x\n')?.[1]).toEqual(['sw1', '22', 'x'])
})

it('finds no table without its header', () => {
  expect(parse('name,address\nsw1,10.0.0.1\n')).toBeUndefined()
})
