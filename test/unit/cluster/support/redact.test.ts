import { expect, test } from 'vitest'
import { SecretRedactor } from '../../../../src/cluster/support/redact.ts'

test.each(['token', 'api'])('redacts a long run of "%s" without catastrophic backtracking', (word) => {
  const noise = word.repeat(200_000)
  const clean = new SecretRedactor(undefined).redact(`${noise}\n"api_access_key": hush\n`)
  expect(clean.slice(noise.length)).toMatch(/^\n"api_access_key": (?!hush)/)
})
