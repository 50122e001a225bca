/** `npm run docs` writes the lists of the settings, and the generated pages of docs/reference. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readFileIfExists } from '../../src/base/platform/files.ts'
import { GENERATED_SETTING_LISTS } from './setting-lists.ts'

async function writeFiles(
  renderers: Readonly<Record<string, () => string | Promise<string>>>,
): Promise<void> {
  for (const [file, render] of Object.entries(renderers)) {
    const path = join(import.meta.dirname, '../..', file)
    const text = await render()
    const isCurrent = text === readFileIfExists(path)
    if (!isCurrent) writeFileSync(path, text)
    console.log(`${file}: ${isCurrent ? 'up to date' : 'written'}`)
  }
}

await writeFiles(GENERATED_SETTING_LISTS)
// The pages describe the product, which imports the lists, so it is loaded only now.
const { GENERATED_PAGES } = await import('./pages.ts')
await writeFiles(GENERATED_PAGES)
