import { expect, test } from 'vitest'
import { planGrowth } from '../../../../src/cli/commands/setup.ts'

test('asks again until the list is valid, and says what is wrong', async () => {
  const answers = ['10.0.0.5 10.0.0.6', '10.0.0.5, 10.0.0.6, 10.0.0.7']
  const questions: string[] = []
  const ask = async (question: string) => answers[questions.push(question) - 1]!
  expect(await planGrowth({}, ask)).toEqual([['setup', 'join', '10.0.0.5', '10.0.0.6', '10.0.0.7']])
  expect(questions[1]).toContain('needs exactly three')
})

test('refuses an invalid flag, and skips an empty answer', async () => {
  await expect(planGrowth({ addresses: 'a,b,c' }, async () => '')).rejects.toThrow('Nothing was changed')
  expect(await planGrowth({}, async () => '')).toEqual([])
})
