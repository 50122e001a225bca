import { toCheckKeyword } from '../../base/text/format/check-keyword.ts'
import { checkNames } from '../../protocol/query/check-specs.ts'

const CHECK_CHOICES = checkNames.map(toCheckKeyword)
export const CHECK_HELP = { description: 'check name', choices: CHECK_CHOICES }
export const NAME_HELP = 'a descriptive name: 1 to 64 letters, digits, dots, dashes or underscores'
