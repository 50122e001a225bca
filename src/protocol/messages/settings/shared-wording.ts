/** The wording that the messages of several settings share. */

import { safeTextSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage } from '../catalog.ts'

export const NAME_RULE =
  'must be 1 to 64 letters, digits, dots, dashes or underscores, starting with a letter or digit'

/** Defines an error whose code covers several causes. `problem` names any but the usual one. */
export const defineInvalidSetting = (subject: string, usualCause: string) =>
  defineMessage(
    { problem: safeTextSchema.optional() },
    (f) => `${f.problem ? `Invalid ${subject}. ${f.problem}` : usualCause}. Nothing was changed.`,
  )

const formatListHint = (plural: string, keyword: string) =>
  `Nothing was changed. To list the ${plural}: netq show ${keyword}`

/** `keyword` is the word in `netq show <keyword>`. */
export const defineUnknownName = (noun: string, plural: string, keyword: string) =>
  defineMessage(
    { name: safeTextSchema },
    (f) => `Unknown ${noun} ${f.name}. ${formatListHint(plural, keyword)}`,
  )

export const defineDuplicateName = (noun: string, plural: string, keyword: string) =>
  defineMessage(
    { name: safeTextSchema },
    (f) => `${noun} ${f.name} already exists. ${formatListHint(plural, keyword)}`,
  )

export const defineTooMany = (plural: string, keyword: string) =>
  fixedMessage(
    `The limit of 100 ${plural} has been reached. Nothing was changed. To delete one: netq del ${keyword} <name>`,
  )

export const nameFacts = { name: safeTextSchema }
export const serverFacts = { server: safeTextSchema }
