/** `npm run docs` writes the generated pages of docs/reference. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readFileIfExists } from '../../src/platform/files.ts'
import { GENERATED_PAGES } from './pages.ts'

for (const [file, render] of Object.entries(GENERATED_PAGES)) {
  const path = join(import.meta.dirname, '../..', file)
  const text = await render()
  const isCurrent = text === readFileIfExists(path)
  if (!isCurrent) writeFileSync(path, text)
  console.log(`${file}: ${isCurrent ? 'up to date' : 'written'}`)
}
