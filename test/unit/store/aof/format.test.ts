import { expect, test } from 'vitest'
import { parseAofManifest } from '../../../../src/store/aof/format.ts'

test.each([
  ['Redis 7 and Valkey', 'file a.2.base.rdb seq 2 type b\nfile a.2.incr.aof seq 2 type i\n'],
  ['Redis 8', 'file a.2.base.rdb seq 2 type b\nfile a.2.incr.aof seq 2 type i startoffset 0 endoffset 9\n'],
  [
    'a rewrite in progress, with a comment and keys in another order',
    '# note\nfile a.1.incr.aof seq 1 type h\ntype i file a.2.incr.aof seq 2\nfile a.2.base.rdb seq 2 type b\n',
  ],
])('the manifest of %s lists the base, then the increments', (_, manifest) => {
  expect(parseAofManifest(manifest)).toEqual(['a.2.base.rdb', 'a.2.incr.aof'])
})

test.each([
  'file a.aof seq 1 type x',
  'file a.aof seq 1',
  'file a.aof seq 1 type i startoffset',
  'file ../a.aof seq 1 type i',
  'file "a b.aof" seq 1 type i',
  'version 2',
])('the line %j is an error, not a skipped file', (line) => {
  expect(() => parseAofManifest(`file a.base.rdb seq 1 type b\n${line}\n`)).toThrow(/unrecognized line/)
})
