import fc from 'fast-check'
import { thorough } from '../support/thorough.ts'

// No test passes or fails by chance. A thorough run tries other cases each time.
if (!thorough) fc.configureGlobal({ seed: 13 })
