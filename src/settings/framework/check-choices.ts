import { checkNames, checkSpecs } from '../../protocol/query/check-specs.ts'
import { type Choices, toChoices } from './section-form.ts'

export const CHECK_CHOICES: Choices = toChoices(checkNames, (name) => {
  const { summary } = checkSpecs[name as keyof typeof checkSpecs]
  return `${name}: ${summary}`
})
