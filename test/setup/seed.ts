import fc from 'fast-check'
import { thorough } from '../support/thorough.ts'

// A fixed seed keeps property tests deterministic. Thorough runs use random seeds.
if (!thorough) fc.configureGlobal({ seed: 13 })
