import { expect, it } from 'vitest'
import { listRepoFiles, readRepoFile } from '../../../support/markdown.ts'

const KEYWORDS = ['and', 'elseif', 'function', 'if', 'in', 'not', 'or', 'return', 'until', 'while']
/** The others are cached in locals (prelude.lua). */
const BUILTINS = ['error', 'next', 'select']

/** Lists the functions that a Lua text calls, but declares neither as a local nor as a parameter. */
function listUndeclared(lua: string): string[] {
  const code = lua.replace(/'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|--\[\[[\s\S]*?\]\]|--.*/g, '')
  const declarations = code.match(/\blocal (?!function)\w+(,\s+\w+)*|\bfunction[ \w]*\([^)]*\)|\bfor .* in/g)
  const declared = new Set([...KEYWORDS, ...BUILTINS, ...declarations!.join().match(/\w+/g)!])
  return [...new Set(code.match(/(?<![.:\w])[a-z_]\w*(?= ?\()/g))].filter((name) => !declared.has(name))
}

// Redis loads a library that calls a deleted function, and fails only at that line, after earlier writes.
it('the Lua library declares every function that it calls', () => {
  expect(listUndeclared('local function a(b) return b(c(1)) end -- d()')).toEqual(['c'])
  const files = listRepoFiles().filter((file) => /^src\/store\/lua\/.*\.lua$/.test(file))
  expect(files.length).toBeGreaterThan(20)
  expect(listUndeclared(files.map(readRepoFile).join('\n'))).toEqual([])
})
