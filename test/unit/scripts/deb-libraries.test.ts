import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { listLibraryDependencies, readLinkerNeeds } from '../../../scripts/deb-libraries.ts'

const derive = (libraries: string[], versions: string[]) => listLibraryDependencies([{ libraries, versions }])

it("asks no more for the shipped Node.js than Debian 10's libraries", () => {
  expect(listLibraryDependencies([readLinkerNeeds(readFileSync(process.execPath))])).toEqual([
    'libc6 (>= 2.28)',
    'libgcc-s1 | libgcc1',
    expect.stringMatching(/^libstdc\+\+6 \(>= [568]\)$/),
  ])
})

it('takes the newest version that any binary needs', () => {
  expect(
    listLibraryDependencies([
      { libraries: ['libc.so.6', 'libstdc++.so.6'], versions: ['GLIBC_2.9', 'GLIBCXX_3.4.9'] },
      { libraries: ['ld-linux-aarch64.so.1'], versions: ['GLIBC_2.34', 'GLIBC_PRIVATE', 'CXXABI_1.3.13'] },
    ]),
  ).toEqual(['libc6 (>= 2.34)', 'libstdc++6 (>= 12)'])
})

it('needs nothing for a script', () => {
  expect(listLibraryDependencies([readLinkerNeeds(Buffer.from('#!/bin/sh\n'))])).toEqual([])
})

it('stops the build at an unknown library or version', () => {
  expect(() => derive(['libatomic.so.1'], [])).toThrow('A binary needs libatomic.so.1.')
  expect(() => derive(['libstdc++.so.6'], ['GLIBCXX_3.4.99'])).toThrow('GLIBCXX_3.4.99')
})
