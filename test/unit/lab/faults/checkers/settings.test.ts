import { beforeEach, expect, it } from 'vitest'
import { SettingsChecker } from '../../../../../lab/faults/checkers/settings.ts'

let tokens: Set<string>
let exitStatus: number
let servers: string[]
let checker: SettingsChecker

beforeEach(() => {
  tokens = new Set()
  exitStatus = 0
  servers = ['a', 'b', 'c']
  // A fake CLI, whose changes take effect even if it fails.
  checker = new SettingsChecker(async (_, ...words) => {
    const [verb, , name] = words
    if (words.includes('show'))
      return { out: JSON.stringify({ servers, tokens: [...tokens] }), err: '', status: 0 }
    if (verb === 'add') tokens.add(name!)
    else tokens.delete(name!)
    return { out: '', err: '', status: exitStatus }
  })
})

it('reports a saved token that is gone', async () => {
  await checker.change('a')
  await checker.change('b')
  expect(await checker.findLoss(servers)).toBeUndefined()
  tokens.delete('token2')
  expect(await checker.findLoss(servers)).toMatch(/^a has lost: add api-token token2 \(saved on b at [^,]+$/)
})

it('reports a deleted token that is back', async () => {
  await checker.change('a')
  await checker.findLoss(servers)
  await checker.change('a')
  expect([...tokens]).toEqual(['token2'])
  tokens.add('token1')
  expect(await checker.findLoss(servers)).toContain('has lost: del api-token token1')
})

it('expects nothing of a command that failed', async () => {
  await checker.change('a')
  await checker.findLoss(servers)
  exitStatus = 2
  await checker.change('a')
  tokens.clear()
  expect(await checker.findLoss(servers)).toBeUndefined()
})

it('expects nothing of a server that has left the cluster', async () => {
  servers = ['a']
  await checker.change('a')
  expect(checker.hasSavedChanges).toBe(false)
})
