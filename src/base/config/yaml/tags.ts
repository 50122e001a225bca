/**
 * netq resolves no tags of other tools: it reads the value after the tag and warns. Text such as `!= 1500` or
 * `!up` also starts with `!`, and is no tag.
 */

import type { Document } from 'yaml'
import { type YamlProblem, yaml } from './library.ts'

/** YAML's own tags, and those that Python writes. */
const STANDARD_TAG = /^(!!(str|int|float|bool|null|map|seq|python\/\S+)|!<.*>)(\s|$)/
/** Tags of Ansible, Home Assistant and configuration loaders. */
const WELL_KNOWN_TAG = /^!(unsafe|vault|vault-encrypted|secret|include|env|env_var)(?=\s)/i
/** Any other tag, including the bare `!`. */
export const ANY_TAG = String.raw`!(?:!?\w[\w./:!-]*)?`
/** A tag before a mapping, or before a list that continues in the next line. `! [ ` is a shell test. */
const TAGGED_COLLECTION = new RegExp(String.raw`^(?!! [[{] )${ANY_TAG} +(\{ *[\w-]+: |\[[^\]]*$|\{$)`)
const POSSIBLE_TAG = new RegExp(String.raw`^(${ANY_TAG}) +(\S.*)$`)

/** Returns true if an unquoted value certainly starts with a tag. */
export function startsWithTag(value: string): boolean {
  return STANDARD_TAG.test(value) || WELL_KNOWN_TAG.test(value) || TAGGED_COLLECTION.test(value)
}

/** Splits a scalar whose text could also be a tag and a value, such as `!mine leaf01`. */
export function splitLeadingTag(node: unknown): { tag: string; offset: number; value: unknown } | undefined {
  if (!yaml.isScalar(node) || typeof node.value !== 'string') return undefined
  const [, tag, rest] = POSSIBLE_TAG.exec(node.value) ?? []
  if (tag === undefined || rest === undefined) return undefined
  const { contents, errors } = yaml.parseDocument(rest)
  return errors.length > 0 ? undefined : { tag, offset: node.range?.[0] ?? 0, value: contents }
}

export function findIgnoredTags(document: Document.Parsed): YamlProblem[] {
  const warnings: YamlProblem[] = []
  yaml.visit(document, {
    Value(_, { tag, range }) {
      if (tag?.startsWith('!')) warnings.push(describeIgnoredTag(tag, range![0]))
    },
  })
  return warnings
}

/** Lists the texts after a tag that stands for another value. Ansible's `!unsafe` only marks a literal. */
export function listTaggedTexts(document: Document.Parsed): Set<string> {
  const texts = new Set<string>()
  yaml.visit(document, {
    Scalar(_, { tag, source, value }) {
      if (tag?.startsWith('!') && !['!', '!unsafe'].includes(tag)) texts.add(source ?? String(value))
    },
  })
  return texts
}

export function describeIgnoredTag(tag: string, offset: number): YamlProblem {
  const message = `the tag ${tag} is ignored, and the value after it is used as written. Remove the tag, or replace both with the real value`
  return { offset, message }
}
