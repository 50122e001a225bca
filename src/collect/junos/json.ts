/** Decodes `display json`, which may have trailing commas, repeated keys and raw control characters. */

import { toList } from '../vendors/values.ts'

type Container = unknown[] | Record<string, unknown>

/** It may also match in a string, which costs only the fast path. */
const KEY_END = /"\s*:\s*"?/g
const TOKEN = /[\s,]*(?:"([^"\\]*(?:\\.[^"\\]*)*)"(\s*:)?|([[\]{}])|(true|false|null|-?\d[\d.eE+-]*))/sy
/** The line before the prompt of a device with several routing engines, such as `{master:0}`. */
const ROLE_LINE = /^\{[a-z][\w:-]*\}\s*$/gm
const ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  r: '\r',
  t: '\t',
  '"': '"',
  '\\': '\\',
  '/': '/',
}

export function decodeJunosJson(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text)
    // JSON.parse keeps only the last of repeated keys.
    if (countKeys(value) === countKeyEnds(text)) return value
  } catch {
    // The tolerant parser decides whether it is invalid.
  }
  // Warnings may come before the JSON.
  return parseTolerantly(
    text
      .replace(ROLE_LINE, '')
      .replace(/^(?:\s*warning:.*\n)+/, '')
      .trim(),
  )
}

function countKeyEnds(text: string): number {
  let count = 0
  while (KEY_END.test(text)) count++
  return count
}

function countKeys(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0
  let count = 0
  if (Array.isArray(value)) for (const item of value) count += countKeys(item)
  else for (const key in value) count += 1 + countKeys((value as Record<string, unknown>)[key])
  return count
}

const decodeString = (text: string) =>
  text.includes('\\')
    ? text.replace(/\\(u[\da-fA-F]{4}|.)/gs, (all, code: string) =>
        code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? all),
      )
    : text

/** Joins the values of a repeated key in one list. Several documents become one, and none an empty one. */
function parseTolerantly(text: string): unknown {
  const root: Container = Object.create(null)
  const open: { readonly container: Container; key?: string | undefined }[] = []
  for (let position = 0; position < text.length; position = TOKEN.lastIndex) {
    TOKEN.lastIndex = position
    const [token, string, colon, bracket, literal] = TOKEN.exec(text) ?? []
    const parent = open.at(-1)
    if (token === undefined || (!parent && bracket !== '{')) throw new Error('invalid JSON')
    if (!parent) open.push({ container: root })
    else if (colon) parent.key = decodeString(string!)
    else if (bracket === '}' || bracket === ']') {
      if (Array.isArray(open.pop()!.container) !== (bracket === ']')) throw new Error('invalid JSON')
    } else {
      const child: Container | undefined = bracket && (bracket === '[' ? [] : Object.create(null))
      const value = child ?? (literal ? JSON.parse(literal) : decodeString(string!))
      const target = addValue(parent.container, parent.key, value)
      parent.key = undefined
      if (child) open.push({ container: target as Container })
    }
  }
  if (open.length > 0) throw new Error('incomplete JSON')
  return root
}

/** Returns the value or, for a list under a repeated key, the list that its items must be added to. */
function addValue(container: Container, key: string | undefined, value: unknown): unknown {
  if (Array.isArray(container)) container.push(value)
  else if (key === undefined) throw new Error('invalid JSON')
  else if (!(key in container)) container[key] = value
  else {
    const list = toList(container[key]) as unknown[]
    container[key] = list
    if (Array.isArray(value)) return list
    list.push(value)
  }
  return value
}
