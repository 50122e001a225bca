import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

registerHooks({
  // `import('./module.ts?copy=1')` loads a separate copy of a module and of all the sources that it imports.
  resolve(specifier, context, next) {
    const [copy = ''] = (specifier.startsWith('.') && context.parentURL?.match(/\?copy=\d+$/)) || []
    return next(specifier + copy, context)
  },
  // `import source from './lua/batch.lua'` is the file's text, as in the bundles (scripts/build.mjs).
  load(url, context, next) {
    const file = new URL(url)
    if (!file.pathname.endsWith('.lua')) return next(url, context)
    const source = `export default ${JSON.stringify(readFileSync(file, 'utf8'))}`
    return { format: 'module', source, shortCircuit: true }
  },
})
